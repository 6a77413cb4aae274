// The records of a response: their bytes on the wire, and the memory that they keep.
#include "server/grpc/call/served_records.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "storage/record_batch/record_batch.h"

namespace jangada::server::grpc_api {
namespace {

constexpr size_t kOneFetch = 1 << 20;

/// Batches of one record each, which lie in one buffer as after a read of the store.
struct StoredRun {
  explicit StoredRun(const std::vector<size_t>& value_sizes) {
    std::string all;
    for (const size_t size : value_sizes) {
      storage::BatchBuilder builder;
      builder.Add({.value = std::string(size, static_cast<char>('a' + all.size() % 26))});
      all.append(builder.Build()->view());
    }
    const auto owner = std::make_shared<const std::string>(std::move(all));
    buffer = owner;
    const std::vector<Bytes> split = *storage::SplitBatches(Bytes(owner, *owner));
    for (const Bytes& bytes : split) {
      batches.push_back({.base_offset = 700 + std::ssize(batches),
                         .leader_epoch = 9,
                         .bytes = bytes,
                         .is_restored = batches.empty()});
    }
  }

  /// Of the first `count` batches. Afterwards only the answer can keep the buffer.
  ServedRecords::Fields Serve(size_t count, size_t max_fetched_bytes) {
    ServedRecords records(v1::FetchResponse::kBatchesFieldNumber, 0);
    for (size_t i = 0; i < count; ++i) records.AddBatch(batches[i]);
    batches.clear();
    return std::move(records).Finish(max_fetched_bytes);
  }

  std::vector<FetchedBatch> batches;
  std::weak_ptr<const std::string> buffer;
};

std::string JoinedSlices(const ServedRecords::Fields& fields) {
  std::string joined;
  for (const grpc::Slice& slice : fields.slices) joined.append(slice.begin(), slice.end());
  EXPECT_EQ(joined.size(), fields.wire_bytes);
  return joined;
}

TEST(ServedRecords, BatchesHaveTheBytesThatProtobufWrites) {
  const std::vector<std::vector<size_t>> runs = {
      {}, {0}, {59, 60, 20'000}, {3 << 20}, {600'000, 5}, {5, 300'000, 300'000, 7, 8, 5'000}};
  for (const std::vector<size_t>& sizes : runs) {
    StoredRun run(sizes);
    v1::FetchResponse expected;
    for (const FetchedBatch& batch : run.batches) expected.add_batches(ServedBytes(batch));
    EXPECT_TRUE(JoinedSlices(run.Serve(sizes.size(), kOneFetch)) == expected.SerializeAsString())
        << sizes.size() << " batches";
  }
}

TEST(ServedRecords, LargeBatchesAreSentFromTheirBufferWhichCountsInFull) {
  StoredRun run(std::vector<size_t>(8, 120'000));
  const char* const body = run.batches[3].bytes.data() + storage::kServedHeadSize;
  ServedRecords::Fields fields = run.Serve(5, kOneFetch);
  EXPECT_TRUE(std::ranges::any_of(fields.slices, [body](const grpc::Slice& slice) {
    return reinterpret_cast<const char*>(slice.begin()) == body;
  }));
  ASSERT_FALSE(run.buffer.expired());
  EXPECT_GE(fields.held_bytes, run.buffer.lock()->size());
  EXPECT_LE(fields.held_bytes, 2 * fields.wire_bytes);
  fields = {};
  EXPECT_TRUE(run.buffer.expired());
}

TEST(ServedRecords, ASmallPartOfWhatWasReadDoesNotKeepItsBuffer) {
  struct Case {
    std::vector<size_t> sizes;
    size_t served;
    size_t max_fetched_bytes;
  };
  const std::vector<Case> cases = {
      {std::vector<size_t>(8, 120'000), 4, kOneFetch},      // the rest was aborted
      {std::vector<size_t>(8, 500'000), 3, 4 * kOneFetch},  // or had no room
      {std::vector<size_t>(8, 120'000), 1, 128 << 10},      // a block of the bucket
      {std::vector<size_t>(900, 1'000), 900, kOneFetch}};
  for (const Case& one : cases) {
    StoredRun run(one.sizes);
    const ServedRecords::Fields fields = run.Serve(one.served, one.max_fetched_bytes);
    EXPECT_TRUE(run.buffer.expired()) << one.served;
    EXPECT_GE(fields.held_bytes, fields.wire_bytes) << one.served;
    EXPECT_LE(fields.held_bytes, fields.wire_bytes / 10 * 11) << one.served;
  }
}

TEST(ServedRecords, APlainRecordHasNothingOfTheOneBeforeIt) {
  const std::string value(200, 'v');
  storage::BatchBuilder builder;
  builder.Add({.timestamp_ms = 5, .key = "k", .value = value, .headers = {{"h\xff", "x"}}});
  builder.Add({.timestamp_ms = 0, .headers = {{"g", std::nullopt}}});
  builder.Add({.timestamp_ms = 6, .key = "", .value = ""});
  v1::FetchResponse expected;
  v1::Record* record = expected.add_records();
  record->set_timestamp_ms(5);
  record->set_key("k");
  record->set_value(value);
  v1::RecordHeader* const header = record->add_headers();
  header->set_key("h\ufffd");
  header->set_raw_key("h\xff");
  header->set_value("x");
  record = expected.add_records();
  record->set_offset(1);
  record->set_timestamp_ms(0);
  record->add_headers()->set_key("g");
  record = expected.add_records();
  record->set_offset(2);
  record->set_timestamp_ms(6);
  record->set_key("");
  record->set_value("");

  ServedRecords records(v1::FetchResponse::kRecordsFieldNumber, kOneFetch);
  const FetchedBatch batch{.bytes = *builder.Build()};
  EXPECT_EQ(records.AddPlain(batch, 0, 3, 1, 1'000)->next_offset, 1) << "the first in any case";
  EXPECT_EQ(records.AddPlain(batch, 1, 3, 1, 1'000)->next_offset, 1) << "not behind others";
  EXPECT_EQ(records.AddPlain(batch, 1, 3, 1'000, 1'000)->next_offset, 3);
  const ServedRecords::Fields fields = std::move(records).Finish(kOneFetch);
  EXPECT_EQ(JoinedSlices(fields), expected.SerializeAsString());
  EXPECT_LT(fields.held_bytes, 2 * fields.wire_bytes);
}

/// Lengths and numbers on both sides of each step in the size of a varint.
TEST(ServedRecords, PlainRecordsHaveTheBytesThatProtobufWrites) {
  storage::BatchBuilder builder;
  for (const size_t step : {0, 128, 16'384}) {
    for (size_t size = step - std::min<size_t>(step, 24); size < step + 2; ++size) {
      const std::string bytes(size, '\xe9');
      const std::string text(size, 'a');
      builder.Add({.timestamp_ms = static_cast<int64_t>(size), .key = bytes});
      builder.Add({.timestamp_ms = -1, .value = bytes});
      builder.Add({.timestamp_ms = INT64_MAX, .headers = {{text, std::nullopt}}});
      builder.Add({.headers = {{"é", bytes}, {bytes, ""}, {"", std::nullopt}}});
    }
  }
  const Bytes stored = *builder.Build();
  for (const int64_t base_offset : {int64_t{0}, INT64_MAX - builder.count()}) {
    const FetchedBatch batch{.base_offset = base_offset, .bytes = stored};
    v1::ConsumeResponse expected;
    ASSERT_TRUE(AppendRecords(batch, 0, INT64_MAX, SIZE_MAX, expected.mutable_records()).ok());
    ASSERT_EQ(expected.records_size(), builder.count());
    size_t message_bytes = 0;
    for (const v1::Record& record : expected.records()) message_bytes += record.ByteSizeLong();

    ServedRecords records(v1::ConsumeResponse::kRecordsFieldNumber, 0);
    EXPECT_EQ(records.AddPlain(batch, 0, INT64_MAX, SIZE_MAX, SIZE_MAX)->bytes, message_bytes);
    EXPECT_TRUE(JoinedSlices(std::move(records).Finish(kOneFetch)) == expected.SerializeAsString());
  }
}

}  // namespace
}  // namespace jangada::server::grpc_api
