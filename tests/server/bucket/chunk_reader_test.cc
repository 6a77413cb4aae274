// A partition with a million chunks, and the contract of the bucket that the tests here use.
#include "server/bucket/chunk_reader.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "server/bucket/bucket.h"
#include "server/bucket/keys.h"
#include "tests/seeds.h"
#include "tests/sim/bucket/sim_bucket.h"
#include "tests/sim/executor.h"
#include "tests/storage/objects/object_store_contract.h"

namespace jangada::storage {
namespace {

class SimulatedStore final : public StoreUnderTest {
 public:
  ObjectStore& store() override { return *store_; }
  Executor& executor() override { return executor_; }
  void RunUntil(const std::function<bool()>& condition) override {
    while (!condition()) CHECK(world_.Step(INT64_MAX));
  }
  sim::Objects& objects() { return bucket_.objects(); }

 private:
  sim::Reached reached_;
  sim::World world_{TestSeed(1)};
  sim::NodeClock clock_{world_};
  sim::SimExecutor executor_{world_, clock_, "test", [] { return 1; }};
  sim::SimBucket bucket_{world_, 1'000, reached_};
  std::unique_ptr<ObjectStore> store_ = bucket_.Open(1);
};

std::unique_ptr<StoreUnderTest> MakeSimulatedStore() { return std::make_unique<SimulatedStore>(); }
INSTANTIATE_TEST_SUITE_P(Simulated, ObjectStoreContract, ::testing::Values(&MakeSimulatedStore));

namespace bucket = server::bucket;

constexpr int64_t kManyChunks = 1'000'000;

/// One record a chunk, whose timestamp is its offset. Only the pages and the wanted chunks are
/// stored. Returns the most extents that the index has held.
size_t AddManyChunks(const std::set<int64_t>& wanted, bucket::ChunkIndex* index,
                     sim::Objects* objects, int64_t chunks = kManyChunks) {
  const bucket::Tuning tuning;
  size_t most_extents = 0;
  for (int64_t offset = 0; offset < chunks; ++offset) {
    bucket::ChunkBuilder builder({.serial = static_cast<uint64_t>(offset)}, offset, 100);
    builder.Add(
        {.base_offset = offset, .record_count = 1, .payload = Bytes(std::to_string(offset))},
        offset, true);
    const bucket::BuiltChunk built = std::move(builder).FinishAfter(*index, tuning.page_extents);
    index->Add(built.extent, built.page);
    most_extents = std::max(most_extents, index->extents.size());
    if (!built.page && !wanted.contains(offset)) continue;
    (*objects)[bucket::ChunkKey("p/", built.extent.id)] =
        Bytes(built.parts.front().ToString() + built.parts.back().ToString());
  }
  return most_extents;
}

TEST(ChunkReader, APageWhoseChildIsOfItsOwnLevelIsDamaged) {
  SimulatedStore store;
  // The page of level 2 has a child of level 1, and the index calls it a page of level 1.
  const bucket::ChunkIndex index{
      .extents = {{.level = 1, .end_offset = 1}, {.base_offset = 1, .end_offset = 2}},
      .end_offset = 2};
  bucket::ChunkBuilder builder({.serial = 2}, 2, 100);
  builder.Add({.base_offset = 2, .record_count = 1, .payload = Bytes("2")}, 2, true);
  const bucket::BuiltChunk built = std::move(builder).FinishAfter(index, 2);
  bucket::Extent page = built.page.value_or(bucket::Extent());
  ASSERT_EQ(std::exchange(page.level, 1), 2);
  store.objects()[bucket::ChunkKey("p/", page.id)] =
      Bytes(built.parts.front().ToString() + built.parts.back().ToString());

  bucket::ChunkReader reader(store.store(), store.executor(), nullptr, 1 << 20);
  std::string answer;
  reader.FindChunk(std::make_shared<bucket::RemoteLog>(bucket::RemoteLog{"p/", {page}}), 2, nullptr,
                   store.executor(), [&](const auto& found) {
                     answer = found.ok() ? "found" : found.error().message;
                   });
  store.RunUntil([&] { return !answer.empty(); });
  EXPECT_NE(answer.find("is damaged"), std::string::npos) << answer;
}

TEST(ChunkReader, ACutInsidePagesKeepsExactlyTheChunksBeforeIt) {
  SimulatedStore store;
  bucket::ChunkIndex index;
  AddManyChunks({}, &index, &store.objects(), /*chunks=*/2'000);
  bucket::ChunkReader reader(store.store(), store.executor(), nullptr, 1 << 20);
  const auto log = std::make_shared<bucket::RemoteLog>(bucket::RemoteLog{"p/", index.extents});
  for (const int64_t offset : {0, 31, 32, 33, 1'023, 1'024, 1'999}) {
    std::optional<bucket::IndexCut> cut;
    reader.FindCut(log, offset, store.executor(), [&cut](auto found) { cut = found.value(); });
    store.RunUntil([&cut] { return cut.has_value(); });
    const bucket::IndexCut found = cut.value_or(bucket::IndexCut());
    int64_t kept_to = 0;
    for (const bucket::Extent& kept : found.kept) {
      EXPECT_EQ(std::exchange(kept_to, kept.end_offset), kept.base_offset);
    }
    EXPECT_EQ(kept_to, offset);
    EXPECT_EQ(found.first_removed.end_offset, offset + 1);
  }
}

TEST(ChunkReader, AMillionChunksTakeASmallIndexAndAThousandReadersABoundedCache) {
  constexpr size_t kCacheBytes = 256 << 10;
  constexpr size_t kLevels = 4;  // 32 to the fourth is above a million
  Random random(TestSeed(1));
  std::set<int64_t> offsets{0, kManyChunks - 1};
  while (offsets.size() < 1'000) offsets.insert(static_cast<int64_t>(random.Below(kManyChunks)));
  SimulatedStore store;
  bucket::ChunkIndex index;
  EXPECT_LT(AddManyChunks(offsets, &index, &store.objects()), 32 * kLevels);

  bucket::ChunkReader reader(store.store(), store.executor(), nullptr, kCacheBytes);
  const auto log = std::make_shared<bucket::RemoteLog>(bucket::RemoteLog{"p/", index.extents});
  size_t answers = 0;
  for (const int64_t offset : offsets) {
    reader.Read(log, offset, 1, bucket::ChunkReader::kNoDeadline, store.executor(),
                [&answers, offset](const Result<bucket::RemoteRecords>& read) {
                  ++answers;
                  ASSERT_EQ(Told(read), "ok");
                  EXPECT_EQ(read->entries.at(0).payload.view(), std::to_string(offset));
                });
  }
  size_t most_bytes = 0;
  store.RunUntil([&] {
    most_bytes = std::max(most_bytes, reader.cache_bytes());
    return answers == offsets.size();
  });
  EXPECT_LE(most_bytes, kCacheBytes);
  EXPECT_GT(most_bytes, kCacheBytes / 2);
  // A page of each level above the first, a footer and a block.
  const uint64_t gets = store.store().counters().gets;
  EXPECT_LE(gets, (kLevels + 1) * offsets.size());

  const int64_t wanted = *offsets.lower_bound(kManyChunks / 3);
  std::optional<int64_t> found;
  reader.SeekTime(log, 0, wanted, store.executor(), [&found](const auto& offset) {
    found = offset.ok() ? offset->value_or(-1) : -2;
  });
  store.RunUntil([&found] { return found.has_value(); });
  EXPECT_EQ(found, wanted);
  EXPECT_LE(store.store().counters().gets - gets, kLevels);
}

/// Partitions of one chunk each, whose blocks hold four records.
class ChunkReaderDownloads : public ::testing::Test {
 protected:
  static constexpr size_t kRecordBytes = 10'000;
  static constexpr size_t kBlockBytes = (4 * kRecordBytes) + 500;
  static constexpr int64_t kRecords = 200;

  bucket::RemoteLogPtr AddPartition() {
    const std::string folder = std::to_string(partitions_++) + "/";
    bucket::ChunkBuilder builder({}, 0, kBlockBytes);
    const Bytes payload(std::string(kRecordBytes, 'x'));
    for (int64_t offset = 0; offset < kRecords; ++offset) {
      builder.Add({.base_offset = offset, .record_count = 1, .payload = payload}, offset, true);
    }
    const bucket::BuiltChunk built = std::move(builder).FinishAfter({}, 32);
    std::string object;
    for (const Bytes& part : built.parts) object += part.view();
    store_.objects()[bucket::ChunkKey(folder, built.extent.id)] = Bytes(std::move(object));
    return std::make_shared<bucket::RemoteLog>(bucket::RemoteLog{folder, {built.extent}});
  }

  /// One record. The reader then takes so long to work it off.
  std::string Read(const bucket::RemoteLogPtr& log, int64_t offset, int64_t pause_us = 10'000) {
    std::string answer;
    reader_.Read(log, offset, kRecordBytes, bucket::ChunkReader::kNoDeadline, store_.executor(),
                 [&](const Result<bucket::RemoteRecords>& read) {
                   store_.executor().After(pause_us,
                                           [&answer, told = Told(read)] { answer = told; });
                 });
    store_.RunUntil([&] { return !answer.empty(); });
    return answer;
  }
  uint64_t downloaded_blocks() {
    return store_.store().counters().downloaded_bytes / (4 * kRecordBytes);
  }

  SimulatedStore store_;
  bucket::ChunkReader reader_{store_.store(), store_.executor(), nullptr, 80 * kBlockBytes};
  int partitions_ = 0;
};

TEST_F(ChunkReaderDownloads, OnlyAReaderThatGoesOnIsReadAheadOfAndAFastOneFurther) {
  const bucket::RemoteLogPtr log = AddPartition();
  ASSERT_EQ(Read(log, 190), "ok");
  EXPECT_EQ(downloaded_blocks(), 1U);
  for (int64_t offset = 0; offset < 20; ++offset) ASSERT_EQ(Read(log, offset, 1'000'000), "ok");
  EXPECT_EQ(downloaded_blocks(), 1U + 5 + 1);
  for (int64_t offset = 20; offset < 100; ++offset) ASSERT_EQ(Read(log, offset), "ok");
  EXPECT_GE(downloaded_blocks(), 1U + 25 + 12);
  EXPECT_LT(store_.store().counters().gets, downloaded_blocks() / 2) << "blocks share requests";
}

TEST_F(ChunkReaderDownloads, NoBlockIsEvictedBeforeItsReaderHasFinishedIt) {
  std::vector<bucket::RemoteLogPtr> logs(32);
  for (bucket::RemoteLogPtr& log : logs) log = AddPartition();
  for (int64_t offset = 0; offset < kRecords; ++offset) {
    for (const bucket::RemoteLogPtr& log : logs) ASSERT_EQ(Read(log, offset), "ok");
  }
  EXPECT_LT(downloaded_blocks(), logs.size() * kRecords / 4 * 11 / 10);
}

TEST_F(ChunkReaderDownloads, ManyMissingChunksAreTriedAtAModestPace) {
  constexpr uint64_t kSeconds = 100;
  std::vector<bucket::RemoteLogPtr> logs(500);
  const bucket::RemoteLogPtr sound = AddPartition();
  for (size_t i = 0; i < logs.size(); ++i) {
    logs[i] = std::make_shared<bucket::RemoteLog>(
        bucket::RemoteLog{"lost-" + std::to_string(i), sound->extents});
  }
  for (uint64_t second = 0; second < kSeconds; ++second) {
    for (const bucket::RemoteLogPtr& log : logs) ASSERT_NE(Read(log, 0, 2'000), "ok");
  }
  EXPECT_LT(store_.store().counters().gets, logs.size() + (25 * kSeconds));
  EXPECT_EQ(Read(sound, 0), "ok");
}

}  // namespace
}  // namespace jangada::storage
