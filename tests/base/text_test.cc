// Text, Base64, dates and units: where we promise more than the library underneath, or less.
#include "base/text.h"

#include <gtest/gtest.h>

#include "base/base64.h"
#include "base/dates.h"
#include "base/text_file.h"
#include "base/units.h"

namespace jangada {
namespace {

TEST(DecodeText, AByteOrderMarkAndLineEndsChangeNothing) {
  for (const char* saved :
       {"a: \u00e9\n\nb\n", "\uFEFFa: \u00e9\r\n\r\nb\r\n", "a: \u00e9\r\rb\r"}) {
    EXPECT_EQ(DecodeText(saved, "file").value(), "a: \u00e9\n\nb\n");
  }
  EXPECT_EQ(DecodeText({}, "file").value(), "");
}

TEST(DecodeText, OtherEncodingsAreRefusedByName) {
  for (const std::string& bytes :
       {std::string("\xff\xfex\0", 4), std::string("x\0y\0", 4), std::string("jos\xe9")}) {
    const Result<std::string> text = DecodeText(bytes, "file");
    ASSERT_FALSE(text.ok());
    EXPECT_EQ(text.error().message, "file is not UTF-8 text; save it as UTF-8");
  }
}

TEST(SplitAt, KeepsEmptyParts) {
  using Parts = std::vector<std::string>;
  EXPECT_EQ(SplitAt(",a,,b,", ','), (Parts{"", "a", "", "b", ""}));
  EXPECT_EQ(SplitAt(std::string_view("\0a", 2), '\0'), (Parts{"", "a"}));
  EXPECT_EQ(SplitAt({}, ','), Parts{""});
}

TEST(FromBase64, TakesOnlyWhatBase64Writes) {
  EXPECT_EQ(FromBase64("Zg=="), "f");
  EXPECT_EQ(FromBase64("Zg"), "f");
  EXPECT_EQ(FromBase64(""), "");
  for (const char* bad : {"Zh==", "Zg=", "Zg..", "Z g==", "Zg==\n", "Zg===", "Z", "=", "-_8"}) {
    EXPECT_EQ(FromBase64(bad), std::nullopt) << bad;
  }
  EXPECT_EQ(UrlSafeBase64("\xfb\xff"), "-_8");
  EXPECT_EQ(FromUrlSafeBase64("-_8"), "\xfb\xff");
  EXPECT_EQ(FromUrlSafeBase64("-_9"), std::nullopt);
}

TEST(ParseDate, SaysWhetherAZoneWasGiven) {
  const auto read = [](const char* text) {
    const ParsedDate date = ParseDate(text).value_or(ParsedDate{.ms = -1});
    return std::to_string(date.ms) + (date.has_zone ? " with a zone" : "");
  };
  EXPECT_EQ(read("1970-01-02"), "86400000");
  EXPECT_EQ(read("1970-01-01 00:01"), "60000");
  EXPECT_EQ(read("1970-01-01T01:01+0100"), "60000 with a zone");
  for (const char* bad :
       {"26-11-22", "20260-11-22", "1969-12-31", "infinite-future", "2026-11-114:30"}) {
    EXPECT_EQ(read(bad), "-1") << bad;
  }
}

TEST(ParseDuration, AddsItsPartsWithoutOverflow) {
  EXPECT_EQ(ParseDuration("1h30m"), 5'400'000);
  EXPECT_EQ(ParseDuration("1d1min1ms"), 86'460'001);
  for (const char* bad : {"1h30", "1h 30m", "h30m", "1h-30m", "100000000000d100000000000d"}) {
    EXPECT_EQ(ParseDuration(bad), std::nullopt) << bad;
  }
}

}  // namespace
}  // namespace jangada
