// Batches that take the place of stored ones.
#include "storage/record_batch/blank.h"

#include <gtest/gtest.h>

#include <span>

#include "storage/record_batch/record_batch.h"

namespace jangada::storage {
namespace {

TEST(BlankFirstRecords, RemovesTheirContentsAndKeepsAllElse) {
  for (const Compression codec :
       {Compression::kNone, Compression::kGzip, Compression::kLz4, Compression::kZstd}) {
    BatchBuilder builder(codec);
    builder.SetProducer(7, 1, 40);
    for (int i = 0; i < 5; ++i) {
      Record record;
      record.timestamp_ms = 1000 - i;
      record.key = "key" + std::to_string(i);
      record.value = "value" + std::to_string(i);
      record.headers = {{.key = "header", .value = "secret"}};
      builder.Add(record);
    }
    const Bytes batch = *builder.Build();
    const Bytes blanked = BlankFirstRecords(batch.view(), 3).value().value_or(Bytes());
    const BatchHeader header = ValidateBatch(blanked.view(), {}, /*decompress=*/true).value();
    EXPECT_EQ(header.compression(), codec);
    EXPECT_EQ(header.base_sequence, 40);
    EXPECT_EQ(header.max_timestamp_ms, 1000);
    std::vector<Record> expected = DecodeRecords(batch.view(), 10).value();
    for (Record& record : std::span(expected).first(3)) {
      record.key = record.value = std::nullopt;
      record.headers.clear();
    }
    EXPECT_TRUE(DecodeRecords(blanked.view(), 10).value() == expected);
    EXPECT_FALSE(BlankFirstRecords(blanked.view(), 3).value()) << "nothing is written twice";
    EXPECT_TRUE(BlankFirstRecords(blanked.view(), 4).value());
  }
}

TEST(EmptyBatch, CoversItsOffsetsAndIsReadButNeverAcceptedFromAProducer) {
  const Bytes batch = EmptyBatch(25);
  EXPECT_EQ(ReadBatchHeader(batch.view())->last_offset_delta, 24);
  EXPECT_TRUE(DecodeRecords(batch.view(), 100).value().empty());
  EXPECT_FALSE(BlankFirstRecords(batch.view(), 3).value());
  EXPECT_FALSE(ValidateBatch(batch.view(), {}, /*decompress=*/true).ok());
}

}  // namespace
}  // namespace jangada::storage
