// What the clients and tools of Kafka 4 ask beyond older ones, and the cluster's own topics.
#include "tests/server/kafka/dispatch_fixture.h"

namespace jangada::server::kafka {
namespace {

using testing::BatchOf;
using testing::Eventually;

class KafkaNewerVersions : public testing::DispatchFixture {
 protected:
  KafkaNewerVersions() {
    cluster_.CreateTopic("t", 1, NodeId(1));
    id_ = cluster_.metadata()->FindTopic("t")->id;
  }

  ListOffsetsResponse::Partition List(const std::string& topic, int64_t timestamp,
                                      int16_t version) {
    const ListOffsetsRequest request{
        .topics = {{.name = topic, .partitions = {{.timestamp = timestamp}}}}};
    return Ask(request, version).topics.at(0).partitions.at(0);
  }
  FetchResponse::Partition Fetch(const std::string& topic, int64_t offset, int32_t max_bytes) {
    const FetchRequest::Partition partition{.fetch_offset = offset, .max_bytes = max_bytes};
    const FetchRequest request{.max_wait_ms = 50,
                               .min_bytes = 1,
                               .max_bytes = max_bytes,
                               .topics = {{.name = topic, .partitions = {partition}}}};
    return Ask(request, 12).topics.at(0).partitions.at(0);
  }

  Uuid id_;
};

TEST_F(KafkaNewerVersions, ProduceNamesTopicsById) {
  ProduceRequest request = ProduceOf("", BatchOf({"a"}));
  request.topics.push_back(request.topics[0]);
  request.topics[1].id = id_;
  const ProduceResponse response = Ask(request, 13);
  ASSERT_EQ(response.topics.size(), 2U);
  EXPECT_EQ(response.topics[0].id, id_);
  EXPECT_EQ(response.topics[0].partitions.at(0).base_offset, 0);
  EXPECT_EQ(response.topics[1].partitions.at(0).error_code, Code::kUnknownTopicId);
  EXPECT_EQ(cluster_.Records({"t", 0}).size(), 1U);
}

TEST_F(KafkaNewerVersions, OffsetsAreCommittedAndFetchedById) {
  auto& groups = broker_.fake_groups();
  const OffsetCommitRequest commit{
      .group_id = "g",
      .topics = {{.partitions = {{.committed_offset = 5}}, .id = id_}, {.partitions = {{}}}}};
  const OffsetCommitResponse committed = Ask(commit, 10);
  ASSERT_EQ(groups.commit.asked.back().offsets.size(), 1U);
  EXPECT_EQ(groups.commit.asked.back().offsets[0].where.topic, "t");
  EXPECT_EQ(committed.topics.at(0).id, id_);
  EXPECT_EQ(committed.topics.at(1).partitions.at(0).error_code, Code::kUnknownTopicId);

  groups.fetch.answer = {.offsets = {{.where = {"t", 0}, .offset = 5}}};
  const std::vector<OffsetFetchRequest::Topic> topics = {{.partitions = {0}, .id = id_},
                                                         {.partitions = {0}}};
  const auto fetched =
      Ask(OffsetFetchRequest{.groups = {{.group_id = "g", .topics = topics}}}, 10).groups.at(0);
  EXPECT_EQ(groups.fetch.asked.back().where, (std::vector<TopicPartition>{{"t", 0}}));
  EXPECT_EQ(fetched.topics.at(0).id, id_);
  EXPECT_EQ(fetched.topics.at(0).partitions.at(0).committed_offset, 5);
  EXPECT_EQ(fetched.topics.at(1).partitions.at(0).error_code, Code::kUnknownTopicId);
}

TEST_F(KafkaNewerVersions, AMemberThatCommitsForADeletedTopicGetsTheCodeAfterWhichJavaGoesOn) {
  const OffsetCommitRequest commit{
      .group_id = "g", .member_id = "m", .topics = {{.partitions = {{}}}}};
  EXPECT_EQ(Ask(commit, 10).topics.at(0).partitions.at(0).error_code,
            Code::kUnknownTopicOrPartition);
}

TEST_F(KafkaNewerVersions, AGroupThatIsNotThereIsNotFoundFromVersion6On) {
  broker_.fake_groups();
  const DescribeGroupsRequest request{.groups = {"none"}};
  EXPECT_EQ(Ask(request, 5).groups.at(0).error_code, Code::kNone);
  EXPECT_EQ(Ask(request, 6).groups.at(0).error_code, Code::kGroupIdNotFound);
}

TEST_F(KafkaNewerVersions, AllRecordsAreLocal) {
  Produce(ProduceOf("t", BatchOf({"a", "b"})));
  cluster_.DeleteRecords({"t", 0}, 1);
  EXPECT_EQ(List("t", -4, 8).offset, 1);
  for (const int64_t timestamp : {-5, -6}) {
    EXPECT_EQ(List("t", timestamp, 11).error_code, Code::kNone);
    EXPECT_EQ(List("t", timestamp, 11).offset, -1);
  }
  EXPECT_EQ(List("t", -4, 7).error_code, Code::kUnsupportedVersion);
  EXPECT_EQ(List("t", -7, 11).error_code, Code::kUnsupportedVersion);
}

TEST_F(KafkaNewerVersions, AnInternalTopicIsEmptyAndItsReaderWaits) {
  cluster_.CreateGroupsTopic();
  EXPECT_EQ(List(kGroupsTopic, kLatestOffset, 7).offset, 0);
  EXPECT_EQ(List(kGroupsTopic, kEarliestOffset, 7).offset, 0);
  const int64_t began_us = SteadyNowUs();
  const FetchResponse::Partition fetched = Fetch(kGroupsTopic, 0, 1000);
  EXPECT_GE(SteadyNowUs() - began_us, 40'000);
  EXPECT_EQ(fetched.error_code, Code::kNone);
  EXPECT_EQ(fetched.high_watermark, 0);
  EXPECT_EQ(Fetch(kGroupsTopic, 1, 1000).error_code, Code::kOffsetOutOfRange);
}

TEST_F(KafkaNewerVersions, AFetchOfNoBytesGetsTheFirstBatch) {
  const Bytes batch = BatchOf({"a"});
  Produce(ProduceOf("t", batch));
  Produce(ProduceOf("t", batch));
  EXPECT_EQ(Fetch("t", 0, 0).records.value_or(Records()).size(), batch.size());
}

TEST_F(KafkaNewerVersions, ARefusedBatchIsToldTheLogsStart) {
  Produce(ProduceOf("t", BatchOf({"a", "b"})));
  cluster_.DeleteRecords({"t", 0}, 1);
  storage::BatchBuilder builder;
  builder.Add({.timestamp_ms = int64_t{1} << 60, .value = "of the future"});
  const auto refused = Produce(ProduceOf("t", builder.Build().value()));
  EXPECT_EQ(refused.error_code, Code::kInvalidTimestamp);
  EXPECT_EQ(refused.log_start_offset, 1);
}

TEST_F(KafkaNewerVersions, AClientThatExpectsAnotherNodeBootstrapsAgain) {
  const std::string cluster = cluster_.metadata()->cluster_id.ToString();
  const auto code = [&](std::optional<std::string> cluster_id, int32_t node) {
    return Ask(ApiVersionsRequest{"java", "4.4", std::move(cluster_id), node}, 5).error_code;
  };
  EXPECT_EQ(code(std::nullopt, -1), Code::kNone);
  EXPECT_EQ(code(cluster, 1), Code::kNone);
  EXPECT_EQ(code(cluster, 2), Code::kRebootstrapRequired);
  EXPECT_EQ(code("another", 1), Code::kRebootstrapRequired);
  EXPECT_EQ(code(cluster, -1), Code::kInvalidRequest);
}

TEST_F(KafkaNewerVersions, ANodeThatIsNotHeardIsFenced) {
  const bool two_leads = broker_.ControllerLeader() == NodeId(2);
  const int32_t dead = two_leads ? 3 : 2;
  broker_.SetDead(NodeId(dead));
  const auto all = Ask(DescribeClusterRequest{.include_fenced_brokers = true}, 2).brokers;
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all.back().node_id, dead);
  EXPECT_TRUE(all.back().is_fenced);
  EXPECT_FALSE(all.front().is_fenced);
}

TEST_F(KafkaNewerVersions, EveryNodeTellsTheControllersQuorum) {
  for (const int32_t node : {1, 2, 3}) {
    EXPECT_TRUE(Eventually([&] {
      std::promise<bool> whole;
      cluster_.broker(NodeId(node)).InspectController([&](const Result<PartitionView>& view) {
        whole.set_value(view.ok() && view->replicas.size() == 3);
      });
      return whole.get_future().get();
    })) << node;
  }
  const DescribeQuorumRequest request{.topics = {{"__cluster_metadata", {{0}}}}};
  DescribeQuorumResponse response;
  ASSERT_TRUE(Eventually([&] { return (response = Ask(request, 2)).error_code == Code::kNone; }));
  const auto& log = response.topics.at(0).partitions.at(0);
  ASSERT_EQ(log.voters.size(), 3U);
  EXPECT_EQ(log.voters[0].node_id, log.leader_id);
  EXPECT_GE(log.voters[0].log_end_offset, log.high_watermark);
  EXPECT_GT(log.high_watermark, 0);
  EXPECT_EQ(response.nodes.size(), 3U);
  EXPECT_EQ(Ask(DescribeQuorumRequest{.topics = {{"t", {{0}}}}}, 2).error_code,
            Code::kUnknownTopicOrPartition);
}

TEST_F(KafkaNewerVersions, AMoveMayBeHeldToTheNumberOfReplicas) {
  const AlterPartitionReassignmentsRequest request{
      .topics = {{"t", {{0, std::vector<int32_t>{1, 2}}}}},
      .allow_replication_factor_change = false};
  EXPECT_EQ(Ask(request, 1).topics.at(0).partitions.at(0).error_code,
            Code::kInvalidReplicationFactor);
  EXPECT_THAT(broker_.admin_calls(), ::testing::IsEmpty());
}

TEST_F(KafkaNewerVersions, WhatIsNotThereIsRefusedForGood) {
  EXPECT_EQ(Ask(ListTransactionsRequest{.transactional_id_pattern = "("}, 2).error_code,
            Code::kInvalidRegularExpression);
}

TEST_F(KafkaNewerVersions, SettingsHaveKafkasTypesAndThrottledReplicasAreAList) {
  const DescribeConfigsRequest describe{.resources = {{ResourceType::kTopic, "t", {}}}};
  const DescribeConfigsResponse described = Ask(describe, 4);
  std::map<std::string, int8_t> types;
  for (const auto& config : described.results.at(0).configs) types[config.name] = config.type;
  EXPECT_EQ(types["preallocate"], 1);
  EXPECT_EQ(types["max.message.bytes"], 3);
  EXPECT_EQ(types["retention.ms"], 5);
  EXPECT_EQ(types["min.cleanable.dirty.ratio"], 6);
  const IncrementalAlterConfigsRequest append{
      .resources = {{ResourceType::kTopic,
                     "t",
                     {{"leader.replication.throttled.replicas",
                       IncrementalAlterConfigsRequest::Operation::kAppend, "0:1,0:2,0:1"}}}}};
  EXPECT_EQ(Ask(append, 1).resources.at(0).error_code, Code::kNone);
  EXPECT_EQ(broker_.admin_calls().at(0),
            "AlterTopicConfigs t leader.replication.throttled.replicas=0:1,0:2");
}

}  // namespace
}  // namespace jangada::server::kafka
