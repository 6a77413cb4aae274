// A tiered partition on one simulated node: what its searches and a backlog of uploads cost,
// what retention and erasure make of dates in the future, and what a verification finds.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/troubles.h"
#include "server/backup/backup_admin.h"
#include "server/cluster/feature_level.h"
#include "server/partition/bucket/bucket_leader.h"
#include "storage/record_batch/record_batch.h"
#include "tests/seeds.h"
#include "tests/sim/bucket/director.h"
#include "tests/sim/bucket/sim_bucket.h"

namespace jangada::sim {
namespace {

constexpr int64_t kUploadBytesPerSecond = 10'000;

Swarm OneNodeWithABucket() {
  Swarm swarm;
  swarm.nodes = swarm.seed_nodes = swarm.shards = 1;
  swarm.drift_ppm = {0};
  swarm.config.cluster.seed_nodes = {{NodeId(1), {"node-1", 6092}}};
  swarm.config.object_storage.interval_ms = 100;
  swarm.config.object_storage.chunk_bytes = 1'000;
  swarm.config.object_storage.max_bytes_per_second = kUploadBytesPerSecond;
  swarm.base.retention_check_us = kSecond;
  swarm.bucket.is_on = true;
  swarm.bucket.tuning.block_bytes = 250;
  swarm.bucket.tuning.page_extents = 4;
  return swarm;
}

class TieredPartition : public ::testing::Test, public Judge {
 protected:
  void SetUp() override {
    cluster_.node(NodeId(1)).Start();
    server::CreateTopic request;
    request.name = where_.topic;
    request.partitions = request.replication_factor = 1;
    request.configs = configs_;
    Call<Uuid>(
        [&](auto& node, auto reply) { node.broker().CreateTopic(request, std::move(reply)); });
  }
  void Fail(const std::string& checker, const std::string& what) override {
    ADD_FAILURE() << checker << ": " << what;
  }

  template <class T>
  T Call(const Director::Question<T>& question) {
    return director_.Insist(question).value();
  }
  int64_t NowMs() const { return NodeClock::kEpochMs + (world_.now_us() / kMs); }
  void Write(const std::vector<int64_t>& timestamps_ms, const std::string& value = "value") {
    storage::BatchBuilder builder;
    for (const int64_t ms : timestamps_ms) builder.Add({.timestamp_ms = ms, .value = value});
    const server::ProduceRequest request{.where = where_, .batch = builder.Build().value()};
    Call<server::ProduceResult>(
        [&](auto& node, auto reply) { node.broker().Produce(request, std::move(reply)); });
  }
  int64_t OffsetAt(int64_t which) {
    return Call<server::ListedOffset>([&](auto& node, auto reply) {
             node.broker().ListOffset(where_, which, std::move(reply));
           })
        .offset;
  }
  void AwaitOffset(int64_t which, int64_t offset) {
    (void)director_.Await([&] { return OffsetAt(which) == offset ? "" : "not yet"; });
    ASSERT_EQ(OffsetAt(which), offset);
  }
  v1::DescribeBackupResponse Backup() {
    return Call<v1::DescribeBackupResponse>(
        [](auto& node, auto reply) { node.services().backup().Describe(std::move(reply)); });
  }
  uint64_t Gets() { return Backup().nodes(0).requests().gets(); }
  bool BucketHolds(const std::string& text) {
    return std::ranges::any_of(bucket_.objects(), [&text](const auto& object) {
      return object.second.view().find(text) != std::string::npos;
    });
  }
  v1::Verification Verify() {
    v1::VerifyBackupRequest request;
    request.set_start(true);
    const auto ask = [&] {
      return Call<v1::Verification>([&](auto& node, auto reply) {
        node.services().backup().Verify(request, std::move(reply));
      });
    };
    ask();
    request.set_start(false);
    EXPECT_TRUE(director_.Await([&] { return ask().ended_ms() > 0 ? "" : "not yet"; }).ok());
    return ask();
  }
  /// Deletes the records before the offset, also from the bucket.
  void Erase(int64_t offset) {
    Call<int64_t>([&](auto& node, auto reply) {
      node.broker().DeleteRecords(where_, offset, std::move(reply));
    });
    const auto order = Call<v1::EraseBackupResponse>(
        [](auto& node, auto reply) { node.services().backup().Erase(std::move(reply)); });
    const auto why_not = [&] { return Backup().erased_ms() >= order.erase_ms() ? "" : "not yet"; };
    ASSERT_TRUE(director_.Await(why_not).ok());
  }

  const server::TopicPartition where_{"archive", 0};
  std::map<std::string, std::string> configs_ = {
      {"remote.storage.enable", "true"},
      {"local.retention.ms", "200"},
      {"retention.ms", "3600000"},
      {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}};
  const Swarm swarm_ = OneNodeWithABucket();
  Reached reached_;
  World world_{TestSeed(1)};
  SimBucket bucket_{world_, kMs, reached_};
  Cluster cluster_{world_, swarm_, *this, reached_, &bucket_};
  Director director_{cluster_, Random(TestSeed(1))};
};

class EmptyCluster : public TieredPartition {
  void SetUp() override {}
};

TEST_F(EmptyCluster, WithholdsOnlyTopicsAndOnlyForFiveMinutesWhileItCannotListItsBucket) {
  bucket_.SendAway(SimBucket::kAllClients, 3'600 * kSecond);
  SimNode& node = cluster_.node(NodeId(1));
  node.Start();
  director_.RunFor(290 * kSecond);
  EXPECT_TRUE(node.broker().MayAwaitRestore());
  EXPECT_FALSE(node.broker().AwaitsRestore());
  director_.RunFor(30 * kSecond);
  EXPECT_FALSE(node.broker().MayAwaitRestore());
}

// Its peers might have chosen another leader, of whose records it knows nothing.
TEST_F(TieredPartition, ALeaderDoesNotVouchForAPauseUntilItWouldKnowOfASuccessor) {
  Write({NowMs()});
  const auto is_fresh = [this] { return Backup().complete_ms() > NowMs() - 500 ? "" : "it lags"; };
  ASSERT_TRUE(director_.Await(is_fresh).ok());
  const int64_t paused_ms = NowMs();
  const uint64_t warnings = troubles::Counts()["backup_behind"];
  cluster_.node(NodeId(1)).Pause();
  director_.RunFor(70 * kSecond);
  cluster_.node(NodeId(1)).Resume();
  director_.RunFor(swarm_.config.raft.election_timeout_ms * kMs);
  EXPECT_GT(Backup().complete_ms(), paused_ms);
  EXPECT_LT(Backup().complete_ms(), paused_ms + 5'000);
  director_.RunFor(2 * swarm_.config.raft.election_timeout_ms * kMs);
  EXPECT_STREQ(is_fresh(), "");
  EXPECT_EQ(troubles::Counts()["backup_behind"], warnings) << "it acknowledged nothing meanwhile";
}

class UntieredPartition : public TieredPartition {
 protected:
  UntieredPartition() { configs_.clear(); }
};

TEST_F(UntieredPartition, ALeadersFirstTailIsIncompleteIfTheIndexGoesWhileItIsCollected) {
  server::Partition& partition = *cluster_.node(NodeId(1)).FindPartition(
      cluster_.Metadata()->FindTopic(where_.topic)->partitions.at(0).group);
  const auto until_chunks_end_at = [&](int64_t offset) {
    const server::bucket::BucketState& chunks = partition.core().state().chunks();
    return director_.Await([&] { return chunks.index().end_offset == offset ? "" : "no"; }, 100);
  };
  Write({NowMs()}, std::string(2'000, 'x'));
  ASSERT_TRUE(until_chunks_end_at(1).ok());
  Write({NowMs()});
  server::TailSource source(partition.core(), partition.bucket_leader()->uploader);
  source.BeginTail(/*generation=*/1, NowMs());
  ASSERT_GT(Call<size_t>([&](auto&, auto reply) { source.ReadRecords(1'000, std::move(reply)); }),
            0U);

  v1::TakeOverBackupRequest request;
  request.set_force(true);
  request.set_upload_again(true);
  Call<v1::TakeOverBackupResponse>([&](auto& node, auto reply) {
    node.services().backup().TakeOver(request, std::move(reply));
  });
  ASSERT_TRUE(until_chunks_end_at(0).ok());
  EXPECT_EQ(source.TakeNote(/*erase_ms=*/0).value_or(server::TailNote()).block, "");
  EXPECT_EQ(source.Claim(/*erase_ms=*/0).complete_ms, 0);
}

TEST_F(TieredPartition, ASearchByTimeFindsNoDeletedRecordAndTakesFewRequests) {
  constexpr int64_t kRecords = 2'000;
  constexpr int64_t kBatch = 4;
  const int64_t first_ms = NowMs() - (10 * kRecords);
  const auto time_of = [first_ms](int64_t offset) { return first_ms + offset; };
  // The newest timestamp of all is that of a record which is deleted, in a batch which stays.
  Write({time_of(0), time_of(2 * kRecords), time_of(2), time_of(3)});
  for (int64_t at = kBatch; at < kRecords; at += kBatch) {
    Write({time_of(at), time_of(at + 1), time_of(at + 2), time_of(at + 3)});
  }
  AwaitOffset(server::kEarliestLocalOffset, kRecords);
  Call<int64_t>(
      [&](auto& node, auto reply) { node.broker().DeleteRecords(where_, 2, std::move(reply)); });
  ASSERT_GT(bucket_.objects().size(), 50U);

  const std::map<int64_t, int64_t> offsets_by_question = {
      {time_of(0), 2},         {time_of(3), 3},
      {time_of(1'001), 1'001}, {time_of(kRecords - 1), kRecords - 1},
      {time_of(kRecords), -1}, {server::kMaxTimestampOffset, kRecords - 1}};
  for (const auto& [question, offset] : offsets_by_question) {
    const uint64_t before = Gets();
    EXPECT_EQ(OffsetAt(question), offset) << question - first_ms;
    director_.RunFor(kSecond);  // for what it reads ahead
    EXPECT_LE(Gets() - before, 25U) << question - first_ms;
  }
}

class LateTieredPartition : public TieredPartition {
 protected:
  LateTieredPartition() { configs_["local.retention.ms"] = "5000"; }
};

TEST_F(LateTieredPartition, ASearchByTimeGoesOnInTheBucketIfBothStartsMoveMeanwhile) {
  constexpr int64_t kRecords = 3;
  constexpr int64_t kSlowReadUs = 10 * kSecond;
  const int64_t first_ms = NowMs();
  for (int64_t i = 0; i < kRecords; ++i) Write({first_ms + i}, std::string(2'000, 'x'));
  AwaitOffset(server::kLatestUploadedOffset, kRecords - 1);
  ASSERT_EQ(OffsetAt(server::kEarliestLocalOffset), 0);

  SimNode& node = cluster_.node(NodeId(1));
  auto slow = swarm_.disk;
  slow.min_read_us = slow.max_read_us = kSlowReadUs;
  node.SetDiskPace(slow);
  constexpr size_t kSearches = 2;  // one for each reader, since timers wake one of them early
  std::vector<int64_t> found;
  for (size_t i = 0; i < kSearches; ++i) {
    node.broker().ListOffset(where_, first_ms, [&found](const Result<server::ListedOffset>& at) {
      found.push_back(at.value().offset);
    });
  }
  director_.RunFor(10 * kMs);
  node.SetDiskPace(swarm_.disk);

  Call<int64_t>(
      [&](auto&, auto reply) { node.broker().DeleteRecords(where_, 1, std::move(reply)); });
  AwaitOffset(server::kEarliestLocalOffset, kRecords);
  ASSERT_LT(found.size(), kSearches) << "no search has waited for the disk";
  director_.RunFor(kSlowReadUs);
  EXPECT_EQ(found, std::vector<int64_t>(kSearches, 1));
}

TEST_F(TieredPartition, ABacklogIsUploadedAtItsPaceAndHoldsUpNoProducer) {
  const auto slowest_write_us = [this] {
    int64_t slowest_us = 0;
    for (int i = 0; i < 100; ++i) {
      const int64_t began_us = world_.now_us();
      Write({NowMs()});
      slowest_us = std::max(slowest_us, world_.now_us() - began_us);
      director_.RunFor(30 * kMs);
    }
    return slowest_us;
  };
  const int64_t alone_us = slowest_write_us();
  bucket_.SendAway(SimBucket::kAllClients, 3'600 * kSecond);
  for (int i = 0; i < 500; ++i) Write(std::vector(20, NowMs()));
  const int64_t backlog_end = OffsetAt(server::kLatestOffset);
  int64_t uploaded = 0;
  bucket_.SetWriteHook([&uploaded](int, const std::string& key, const Bytes* contents) {
    if (contents != nullptr && key.find("/chunks/") != std::string::npos) {
      uploaded += std::ssize(*contents);
    }
  });
  bucket_.Mend();
  const int64_t mended_us = world_.now_us();

  EXPECT_LE(slowest_write_us(), 2 * alone_us);
  EXPECT_GT(uploaded, kUploadBytesPerSecond);
  EXPECT_LE(uploaded, 1.2 * kUploadBytesPerSecond * (world_.now_us() - mended_us) / kSecond);
  bucket_.SlowDown(2 * kSecond, 3'600 * kSecond);
  EXPECT_LE(slowest_write_us(), 2 * alone_us);
  EXPECT_LT(OffsetAt(server::kEarliestLocalOffset), backlog_end);
  bucket_.Mend();
  bucket_.SetWriteHook(nullptr);
  AwaitOffset(server::kEarliestLocalOffset, OffsetAt(server::kLatestOffset));
}

TEST_F(TieredPartition, ATimestampInTheFutureStopsNeitherTieringNorRetention) {
  constexpr int64_t kCenturyMs = int64_t{100} * 365 * 86'400'000;
  Write({NowMs() + kCenturyMs});
  AwaitOffset(server::kEarliestLocalOffset, 1);  // a chunk with no date to believe
  Write({NowMs(), NowMs() + kCenturyMs});
  Write({NowMs()});
  AwaitOffset(server::kEarliestLocalOffset, 4);
  EXPECT_EQ(OffsetAt(server::kEarliestOffset), 0);
  EXPECT_EQ(OffsetAt(NowMs() + (kCenturyMs / 2)), 0);

  cluster_.node(NodeId(1)).clock().Synchronize(/*ahead_ms=*/3'700'000);
  AwaitOffset(server::kEarliestOffset, 4);
}

TEST_F(TieredPartition, AnErasureByAClockThatWasAheadPutsOffNoLaterOne) {
  for (const char* value : {"first", "second", "third"}) Write({NowMs()}, value);
  AwaitOffset(server::kEarliestLocalOffset, 3);
  cluster_.node(NodeId(1)).clock().Synchronize(/*ahead_ms=*/1'800'000);
  Erase(1);
  EXPECT_FALSE(BucketHolds("first"));
  EXPECT_TRUE(BucketHolds("second"));

  cluster_.node(NodeId(1)).clock().Synchronize(/*ahead_ms=*/0);
  Erase(2);
  EXPECT_FALSE(BucketHolds("second"));
  EXPECT_TRUE(BucketHolds("third"));
}

TEST_F(TieredPartition, AVerificationFindsThatNoImageIsLeftAndHasOneWritten) {
  director_.RunFor(kSecond);
  std::erase_if(bucket_.objects(), [](const auto& object) {
    return object.first.find("/images/") != std::string::npos;
  });
  const v1::Verification verified = Verify();
  ASSERT_EQ(verified.faults_size(), 1);
  EXPECT_EQ(verified.faults(0).what(), "has no sound image, so nothing can be restored");
  director_.RunFor(kSecond);
  EXPECT_EQ(Verify().fault_count(), 0);
}

TEST_F(TieredPartition, AVerificationFindsThatTheNewestImageIsLost) {
  director_.RunFor(kSecond);
  server::CreateTopic request;
  request.name = "younger";
  request.partitions = request.replication_factor = 1;
  Call<Uuid>([&](auto& node, auto reply) { node.broker().CreateTopic(request, std::move(reply)); });
  director_.RunFor(30 * kSecond);
  EXPECT_EQ(Verify().fault_count(), 0);

  std::erase_if(bucket_.objects(), [](const auto& object) {
    return object.first.find("/images/") != std::string::npos &&
           object.second.view().find("younger") != std::string::npos;
  });
  const v1::Verification verified = Verify();
  ASSERT_EQ(verified.faults_size(), 1);
  EXPECT_EQ(verified.faults(0).what(), "lacks the image with the newest topics");
}

}  // namespace
}  // namespace jangada::sim
