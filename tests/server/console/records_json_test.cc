// RecordsJson against Protobuf's own printer.
#include "server/console/records_json.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <string>

#include "base/compat/protobuf_json.h"

namespace jangada::server::console {
namespace {

void ExpectSameAsProtobuf(const v1::FetchResponse& response) {
  std::string printed;
  ASSERT_TRUE(
      google::protobuf::util::MessageToJsonString(response, &printed, compat::JsonWithAllFields())
          .ok());
  EXPECT_EQ(nlohmann::json::parse("[" + RecordsJson(response) + "]"),
            nlohmann::json::parse(printed)["records"]);
}

TEST(RecordsJsonTest, KnowsEveryField) {
  EXPECT_EQ(v1::Record::descriptor()->field_count(), 5);
  EXPECT_EQ(v1::RecordHeader::descriptor()->field_count(), 3);
}

TEST(RecordsJsonTest, SaysWhatProtobufSaysOfAbsentEmptyAndOddFields) {
  v1::FetchResponse response;
  ExpectSameAsProtobuf(response);
  response.add_records()->add_headers();
  response.add_records();
  for (const std::string& bytes :
       {std::string(), std::string("a,"), std::string("\0\xff\xfe>?", 5)}) {
    v1::Record& record = *response.add_records();
    record.set_key(bytes);
    record.set_value(bytes + bytes);
    record.set_timestamp_ms(-static_cast<int64_t>(bytes.size()));
    record.set_offset(std::numeric_limits<int64_t>::max());
    for (const char* name : {"", "trace,", "\"\\\n\x01\x7f</script>", "é\u2028\U0001F600\uFFFD"}) {
      v1::RecordHeader& header = *record.add_headers();
      header.set_key(name);
      header.set_value(bytes);
      header.set_raw_key(bytes);
    }
  }
  ExpectSameAsProtobuf(response);
}

}  // namespace
}  // namespace jangada::server::console
