// server/replica_router: with what the reconciler's commands start a replica.
#include "server/broker/replica_manager.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "server/broker/local_broker.h"
#include "storage/record_batch/record_batch.h"
#include "tests/server/broker/lonely_replicas.h"
#include "tests/storage/manual_executor.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server {
namespace {

constexpr GroupId kGroup{7};

class ReplicaRouterTest : public testing::Test {
 protected:
  ReplicaRouterTest() { config_.node.id = 1; }

  /// The node starts, from what is on its disk.
  void Start() {
    shard_ = {};  // the timers of its earlier run
    ReplicaManager::Context context{.config = config_,
                                    .store = store_,
                                    .transport = transport_,
                                    .observer = observer_,
                                    .metadata = metadata_,
                                    .date = date_,
                                    .shards = {&shard_},
                                    .base = {}};
    router_.emplace(std::move(context), store_.Load().value());
  }
  /// And is commanded to bootstrap the group alone.
  void StartAndFound() {
    Start();
    auto topic = std::make_shared<TopicInfo>();
    topic->name = "topic";
    topic->partitions = {{.partition = 0,
                          .group = kGroup,
                          .replicas = {NodeId(1)},
                          .first_voters = {NodeId(1)},
                          .revision = kFirstRevision,
                          .leaving = {}}};
    router_->StartPartition(topic->partitions.front(), topic, /*bootstrap=*/true);
    RunAll();
  }
  void RunAll() {
    for (int i = 0; i < 200; ++i) {
      shard_.RunOnce();
      disk_.RunOnce();
    }
  }
  raft::RaftStatus StatusOfReplica() {
    return router_->HostOf(kGroup).Find(kGroup)->replica().status();
  }

  SurveyedReplica SurveyOfReplica() {
    std::optional<ReplicaSurvey> survey;
    router_->Survey([&](ReplicaSurvey found) { survey = std::move(found); });
    RunAll();
    return survey.value().replicas.at(0);
  }

  void PutInTrash(const std::string& name) {
    auto deleted = std::make_shared<TopicInfo>();
    deleted->name = name;
    deleted->id = Uuid::FromRaw("0123456789abcdef").value();
    deleted->deleted_at_ms = 1;
    auto metadata = std::make_shared<ClusterMetadata>();
    metadata->PutTopic(deleted);
    metadata_.Set(metadata);
  }

  /// No time passes between the tries.
  bool TakesAnUnknownProducer() {
    storage::BatchBuilder builder;
    builder.SetProducer(100, 0, 20);
    builder.Add({.value = "v"});
    const ProduceRequest request{.where = {"topic", 0}, .batch = builder.Build().value()};
    Partition& partition = *router_->HostOf(kGroup).FindPartition(kGroup);
    for (int i = 0; i < UnknownProducers::kTries; ++i) {
      partition.Append(request, [](const Result<ProduceResult>&) {});
      RunAll();
    }
    return StatusOfReplica().commit > 1;
  }

  Config config_;
  MetadataCache metadata_;
  ClusterClock date_;
  storage::ManualExecutor shard_;
  storage::ManualExecutor disk_;
  storage::MemLogStore store_{disk_};
  NoTransport transport_;
  NoObserver observer_;
  std::optional<ReplicaManager> router_;
};

/// The node lost its power, and with it the end of the controller's log, which says that the
/// partition was moved to another node (or deleted): what that one acknowledged would be lost.
TEST_F(ReplicaRouterTest, GroupThatWasErasedHereIsNeverBootstrappedAnew) {
  StartAndFound();
  EXPECT_EQ(StatusOfReplica().role, raft::Role::kLeader);
  router_->ErasePartition(kGroup);
  RunAll();
  ASSERT_TRUE(store_.Load().value().empty());

  StartAndFound();
  EXPECT_TRUE(StatusOfReplica().membership.membership.IsEmpty()) << "it waits to be added";
  EXPECT_NE(StatusOfReplica().role, raft::Role::kLeader);
}

TEST_F(ReplicaRouterTest, RecreatedTopicTakesTheProducersOfItsNamesakeWithoutDelay) {
  PutInTrash("topic");
  StartAndFound();
  EXPECT_TRUE(TakesAnUnknownProducer());
}

TEST_F(ReplicaRouterTest, NewTopicWaitsForTheFirstBatchOfAProducer) {
  PutInTrash("other");
  StartAndFound();
  EXPECT_FALSE(TakesAnUnknownProducer());
}

TEST_F(ReplicaRouterTest, AFetchOfManyPartitionsIsHandedToTheirShardOnce) {
  StartAndFound();
  auto topic = std::make_shared<TopicInfo>(TopicInfo{.name = "topic"});
  for (int32_t i = 0; i < 3; ++i) {
    topic->partitions.push_back({.partition = i, .group = GroupId(kGroup.value() + i)});
  }
  auto metadata = std::make_shared<ClusterMetadata>();
  metadata->PutTopic(topic);
  metadata_.Set(metadata);
  const PartitionLeaders leaders;
  LocalBroker broker({config_, *router_, leaders, metadata_, store_, transport_, date_});

  std::map<int32_t, bool> served;
  std::vector<PartitionFetch> fetches;
  for (int32_t i = 0; i < 4; ++i) {
    fetches.push_back({{.where = {"topic", i}}, [&served, i](const Result<FetchResult>& result) {
                         served[i] = result.ok();
                       }});
  }
  const size_t tasks = shard_.waiting();
  broker.FetchAll(std::move(fetches));
  EXPECT_EQ(shard_.waiting(), tasks + 1);
  RunAll();
  EXPECT_EQ(served, (std::map<int32_t, bool>{{0, true}, {1, false}, {2, false}, {3, false}}))
      << "this node has the first alone, and the last does not exist";
}

/// After a power loss of all, without a majority, no metadata names the partitions of a node's
/// disk.
TEST_F(ReplicaRouterTest, ReplicasAreSurveyedAlsoBeforeMetadataNamesThem) {
  StartAndFound();
  const SurveyedReplica running = SurveyOfReplica();
  EXPECT_EQ(running.group, kGroup);
  EXPECT_TRUE(running.leads);
  EXPECT_GT(running.last.index, 0u);
  Start();
  const SurveyedReplica waiting = SurveyOfReplica();
  EXPECT_EQ(waiting.group, kGroup);
  EXPECT_FALSE(waiting.leads);
  EXPECT_EQ(waiting.last.index, running.last.index);
  EXPECT_EQ(waiting.last.term, running.last.term);
  EXPECT_EQ(waiting.voters, running.voters);
  EXPECT_FALSE(waiting.damaged);
}

}  // namespace
}  // namespace jangada::server
