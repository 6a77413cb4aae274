// Settings take units, and plain numbers mean what they mean to a node.
#include "client/cli/input/setting_units.h"

#include <gtest/gtest.h>

namespace jangada::client {
namespace {

std::string Plain(const std::string& key, const std::string& value) {
  const Result<Settings> plain = WithoutUnits({{key, value}});
  return plain.ok() ? plain->at(key) : "refused";
}

TEST(SettingUnits, TheEndOfTheKeySaysWhatTheNumberCounts) {
  EXPECT_EQ(Plain("retention.ms", "7d"), "604800000");
  EXPECT_EQ(Plain("trash.retention_ms", " 1.5 h"), "5400000");
  EXPECT_EQ(Plain("groups.offsets_retention_minutes", "30d"), "43200");
  EXPECT_EQ(Plain("retention.bytes", "1GiB"), "1073741824");
  EXPECT_EQ(Plain("trash.min_free_bytes", "2TB"), "2000000000000");
}

TEST(SettingUnits, NumbersAndWordsAreLeftToTheNode) {
  for (const char* value : {"7", "-1", "9223372036854775807", "never", "", "1.5"}) {
    EXPECT_EQ(Plain("retention.ms", value), value);
  }
  EXPECT_EQ(Plain("compression.gzip.level", "7d"), "7d");
}

TEST(SettingUnits, AUnitThatDoesNotFitIsRefused) {
  for (const char* value : {"1GiB", "6M", "7.", "1 2d", "7 days", "999999999999999d"}) {
    EXPECT_EQ(Plain("retention.ms", value), "refused") << value;
  }
  EXPECT_EQ(Plain("retention.bytes", "7d"), "refused");
  EXPECT_EQ(Plain("groups.offsets_retention_minutes", "90s"), "refused");
}

}  // namespace
}  // namespace jangada::client
