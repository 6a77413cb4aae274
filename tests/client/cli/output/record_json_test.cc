// The line of `consume -o json`, which is written without the JSON library, against that library.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/base64.h"
#include "client/cli/output/json.h"
#include "client/cli/output/json_values.h"

namespace jangada::client::json {
namespace {

bool LibraryTakesAsText(const std::string& bytes) {
  return Json(bytes).dump(-1, ' ', false, Json::error_handler_t::replace) ==
         Json(bytes).dump(-1, ' ', false, Json::error_handler_t::ignore);
}

void SetBytes(Json& object, const std::string& field, const std::optional<std::string>& bytes) {
  if (bytes && !LibraryTakesAsText(*bytes)) {
    object[field + "_base64"] = Base64(*bytes);
  } else {
    object[field] = bytes ? Json(*bytes) : Json();
  }
}

std::string LineByLibrary(const TopicPartition& where, const jangada::Record& record) {
  Json line{{"topic", where.topic},
            {"partition", where.partition},
            {"offset", record.offset},
            {"timestamp_ms", record.timestamp_ms}};
  SetBytes(line, "key", record.key);
  SetBytes(line, "value", record.value);
  line["headers"] = Json::array();
  for (const RecordHeader& header : record.headers) {
    Json entry{{"name", header.key}};
    SetBytes(entry, "name", header.key);
    SetBytes(entry, "value", header.value);
    line["headers"].push_back(entry);
  }
  return line.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

TEST(RecordJson, NullEmptyAndExtremeFieldsKeepTheirSpelling) {
  EXPECT_EQ(Record({"t", 0}, {.timestamp_ms = -1}),
            R"({"topic":"t","partition":0,"offset":0,"timestamp_ms":-1,"key":null,"value":null,)"
            "\"headers\":[]}\n");
  const jangada::Record record{.offset = INT64_MAX,
                               .timestamp_ms = INT64_MIN,
                               .key = "",
                               .value = "",
                               .headers = {{"", ""}, {"a", std::nullopt}, {"a", "b"}}};
  EXPECT_EQ(Record({"t", INT32_MAX}, record), LineByLibrary({"t", INT32_MAX}, record));
}

TEST(RecordJson, EveryByteAndBrokenLetterIsWrittenAsByTheLibraryAtEveryPlaceOfAWord) {
  std::vector<std::string> pieces = {"é",
                                     "€",
                                     "\U0001F600",
                                     "\u2028",
                                     "\"\\\n\"",
                                     "\xe2\x82",
                                     "\xf0\x9f\x98",
                                     "\xc0\xaf",
                                     "\xed\xa0\x80",
                                     "\xf4\x90\x80\x80",
                                     "é\x80"};
  for (int byte = 0; byte < 256; ++byte) pieces.emplace_back(1, static_cast<char>(byte));
  for (const std::string& piece : pieces) {
    for (size_t before = 0; before < 18; ++before) {
      for (const size_t behind : {0, 9}) {
        const std::string bytes = std::string(before, 'a') + piece + std::string(behind, 'z');
        const jangada::Record record{.key = bytes, .value = bytes, .headers = {{bytes, bytes}}};
        ASSERT_EQ(Record({"t", 1}, record), LineByLibrary({"t", 1}, record));
      }
    }
  }
}

TEST(RecordJson, ALargeValueMayConsistOfEscapes) {
  const jangada::Record record{.value = std::string(100'000, '\x01')};
  EXPECT_TRUE(Record({"t", 1}, record) == LineByLibrary({"t", 1}, record));
}

}  // namespace
}  // namespace jangada::client::json
