// Messages in, plain values out, where a message may say anything.
#include "server/grpc/call/convert.h"

#include <gtest/gtest.h>

#include <limits>

#include "server/broker/limits.h"
#include "server/grpc/call/repair_strings.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kLast = std::numeric_limits<int64_t>::max();

/// Three records at `base_offset`.
FetchedBatch BatchAt(int64_t base_offset) {
  storage::BatchBuilder builder;
  for (int i = 0; i < 3; ++i) builder.Add({.value = "x"});
  return {.base_offset = base_offset, .leader_epoch = 1, .bytes = *builder.Build()};
}

TEST(Convert, ABatchEndsBehindItsLastRecord) {
  EXPECT_EQ(*EndOffsetOf(BatchAt(0)), 3);
  EXPECT_EQ(*EndOffsetOf(BatchAt(kLast - 3)), kLast);
}

TEST(Convert, ABatchOfAnotherNodeAtAnImpossibleOffsetIsRefused) {
  for (const int64_t offset :
       {std::numeric_limits<int64_t>::min(), int64_t{-1}, kLast - 2, kLast}) {
    const auto batch = FetchedFrom(ServedBytes(BatchAt(offset)));
    ASSERT_TRUE(batch.ok());
    EXPECT_EQ(EndOffsetOf(*batch).error().code, ErrorCode::kDataCorrupt) << offset;
    google::protobuf::RepeatedPtrField<v1::Record> records;
    EXPECT_FALSE(AppendRecords(*batch, 0, kLast, 1000, &records).ok()) << offset;
    EXPECT_TRUE(records.empty()) << offset;
  }
}

TEST(Convert, PlainRecordsStayWithinTheirBoundButOneThatIsAlone) {
  storage::BatchBuilder builder;
  const std::string value(400, 'x');
  for (int i = 0; i < 3; ++i) builder.Add({.value = value});
  const FetchedBatch batch{.base_offset = 5, .leader_epoch = 1, .bytes = *builder.Build()};
  google::protobuf::RepeatedPtrField<v1::Record> records;
  EXPECT_EQ(AppendRecords(batch, 5, kLast, 1'000, &records)->next_offset, 7);
  EXPECT_EQ(records.size(), 2);
  EXPECT_EQ(AppendRecords(batch, 7, kLast, 100, &records)->next_offset, 7) << "not behind others";
  EXPECT_EQ(records.size(), 2);
  records.Clear();
  EXPECT_EQ(AppendRecords(batch, 7, kLast, 100, &records)->next_offset, 8);
  EXPECT_EQ(records.size(), 1);
}

TEST(Convert, ARecordThatFitsIntoNoMessageIsNamed) {
  storage::BatchBuilder builder;
  const std::string value(kMaxGrpcMessageBytes, 'x');
  builder.Add({.value = value});
  const FetchedBatch batch{.base_offset = 5, .leader_epoch = 1, .bytes = *builder.Build()};
  google::protobuf::RepeatedPtrField<v1::Record> records;
  const auto appended = AppendRecords(batch, 0, kLast, 1'000, &records);
  ASSERT_FALSE(appended.ok());
  EXPECT_EQ(appended.error().code, ErrorCode::kRecordTooLarge);
  EXPECT_NE(appended.error().message.find("offset 5"), std::string::npos);
}

TEST(Convert, EveryStringOfAResponseIsMadeUtf8) {
  v1::DescribeTopicsResponse topics;
  v1::Topic& topic = *topics.add_topics();
  topic.set_name("caf\xe9");
  (*topic.mutable_configs())["k\xff"] = "\xc3";
  topics.add_nodes()->set_rack("th\u00e9");
  RepairStrings(&topics);
  v1::DescribeTopicsResponse parsed;
  ASSERT_TRUE(parsed.ParseFromString(topics.SerializeAsString()));
  EXPECT_EQ(parsed.topics(0).name(), "caf\ufffd");
  EXPECT_EQ(parsed.topics(0).configs().at("k\ufffd"), "\ufffd");
  EXPECT_EQ(parsed.nodes(0).rack(), "th\u00e9");

  v1::DescribeTopicsRequest list;
  list.add_names("\x80");
  RepairStrings(&list);
  EXPECT_EQ(list.names(0), "\ufffd");
}

}  // namespace
}  // namespace jangada::server::grpc_api
