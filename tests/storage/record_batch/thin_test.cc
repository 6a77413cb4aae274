#include "storage/record_batch/thin.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/coding.h"
#include "base/random.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/codec.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/record_batch.h"
#include "storage/record_batch/repack.h"

namespace jangada::storage {
namespace {

constexpr int32_t kNoneMore = 1000;

/// Six records, of which the last is the latest. The builder writes no snappy.
Bytes SixRecords(Compression codec) {
  BatchBuilder builder;
  builder.SetProducer(7, 1, 40);
  for (int i = 0; i < 6; ++i) {
    builder.Add({.timestamp_ms = 1000 + i,
                 .key = "key-" + std::to_string(i),
                 .value = std::string(20'000, static_cast<char>('a' + i)),
                 .headers = {{"name", "value"}}});
  }
  const Bytes plain = builder.Build().value();
  std::string batch = std::string(plain.view().substr(0, kBatchHeaderSize)) +
                      CompressAgain(codec, plain.view().substr(kBatchHeaderSize)).value();
  StoreBig(batch.data() + kAttributesAt, static_cast<int16_t>(codec));
  return Sealed(std::move(batch));
}

TEST(ThinBatch, KeepsItsSurvivorsAndItsCodec) {
  for (const Compression codec : {Compression::kNone, Compression::kGzip, Compression::kSnappy,
                                  Compression::kLz4, Compression::kZstd}) {
    const Bytes batch = SixRecords(codec);
    const std::vector<Record> all = DecodeRecords(batch.view(), 100).value();
    const ThinnedBatch thinned = ThinBatch(batch.view(), std::vector{1, 3}, kNoneMore).value();
    EXPECT_EQ(thinned.removed, 4);
    EXPECT_TRUE(DecodeRecords(thinned.bytes.view(), 100).value() == (std::vector{all[1], all[3]}));
    const BatchHeader header = ReadBatchHeader(thinned.bytes.view()).value();
    EXPECT_EQ(header.compression(), codec);
    EXPECT_EQ(header.last_offset_delta, 3);
    EXPECT_EQ(header.max_timestamp_ms, 1003);
    EXPECT_EQ(header.base_sequence, 40);

    const ThinnedBatch again = ThinBatch(thinned.bytes.view(), {}, 2).value();
    EXPECT_TRUE(DecodeRecords(again.bytes.view(), 100).value() == std::vector{all[3]});
  }
}

/// Versions of one document, each farther from the last than zstd looks back by default.
TEST(ThinBatch, StaysAsSmallAsItsProducerHasMadeIt) {
  Random random(1);
  std::string document;
  while (document.size() < (3 << 20)) AppendBig(&document, random.Next());
  BatchBuilder builder;
  for (int i = 0; i < 5; ++i) builder.Add({.key = std::to_string(i), .value = document});
  const Bytes plain = builder.Build().value();
  std::string packed = std::string(plain.view().substr(0, kBatchHeaderSize)) +
                       CompressWithWindow(plain.view().substr(kBatchHeaderSize), 22).value();
  StoreBig(packed.data() + kAttributesAt, static_cast<int16_t>(Compression::kZstd));
  const Bytes batch = Sealed(std::move(packed));

  const ThinnedBatch thinned = ThinBatch(batch.view(), {}, 1).value();
  EXPECT_LT(thinned.bytes.size(), 2 * batch.size());
  EXPECT_TRUE(DecodeRecords(thinned.bytes.view(), 0).value().back().value == document);
  EXPECT_LT(BlankFirstRecords(batch.view(), 1).value().value_or(plain).size(), 2 * batch.size());
}

TEST(Repack, LeavesACodecInWhichTheRecordsCouldNotBeReplicated) {
  Random random(1);
  std::string document;
  while (document.size() < (1 << 20)) AppendBig(&document, random.Next());
  std::string records;
  while (records.size() <= kMaxRepackedBytes) records += document;
  const Bytes batch = SixRecords(Compression::kLz4);
  const Bytes repacked = Sealed(Repack(batch.view(), Compression::kLz4, records).value());
  EXPECT_EQ(ReadBatchHeader(repacked.view())->compression(), Compression::kZstd);
  EXPECT_LT(repacked.size(), 2 * document.size());
}

TEST(ThinBatch, KeepsTheTimeOfItsAppend) {
  const std::string stamped = WithAppendTime(SixRecords(Compression::kNone).view(), 5000).value();
  const ThinnedBatch thinned = ThinBatch(stamped, std::vector{0}, kNoneMore).value();
  EXPECT_EQ(DecodeRecords(thinned.bytes.view(), 0).value().front().timestamp_ms, 5000);
}

TEST(ThinBatch, IsNothingThatAProducerMaySend) {
  const Bytes batch = SixRecords(Compression::kNone);
  const ThinnedBatch thinned = ThinBatch(batch.view(), std::vector{1, 3}, kNoneMore).value();
  EXPECT_EQ(ValidateBatch(thinned.bytes.view(), {}, true).error().code, ErrorCode::kCorruptRecord);
}

TEST(ThinBatch, IsBlankedByOffsets) {
  const Bytes batch = SixRecords(Compression::kLz4);
  const ThinnedBatch thinned = ThinBatch(batch.view(), std::vector{1, 3}, kNoneMore).value();
  const Bytes blanked = BlankFirstRecords(thinned.bytes.view(), 3).value().value_or(Bytes());
  const std::vector<Record> records = DecodeRecords(blanked.view(), 0).value();
  ASSERT_EQ(records.size(), 2U);
  EXPECT_EQ(records[0].key, std::nullopt);
  EXPECT_EQ(records[1].key, "key-3");
}

}  // namespace
}  // namespace jangada::storage
