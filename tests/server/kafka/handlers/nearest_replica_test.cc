// Fetch by readers that name their rack, at node 1 of three in the racks r1, r2 and r3.
#include "server/config/config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/access/listener_policy.h"
#include "tests/server/kafka/dispatch_fixture.h"

namespace jangada::server::kafka {
namespace {

using testing::BatchOf;
using testing::Eventually;

void PutIntoRack(Config& config) { config.node.rack = "r" + std::to_string(config.node.id); }

class KafkaRacks : public testing::DispatchFixture {
 protected:
  KafkaRacks()
      : DispatchFixture({.now_us = [now_us = &clock_us] { return now_us->load(); }},
                        {.configure = PutIntoRack}) {}

  /// Makes the topic, with one record.
  void LeadAt(NodeId leader) {
    cluster_.CreateTopic("t", {{NodeId(1), NodeId(2), NodeId(3)}});
    if (cluster_.AwaitLeader(where_).node != NodeId(1)) cluster_.MoveLeadership(where_, NodeId(1));
    ASSERT_EQ(Produce(ProduceOf("t", BatchOf({"a"}))).error_code, Code::kNone);
    if (leader != NodeId(1)) cluster_.MoveLeadership(where_, leader);
  }
  FetchResponse::Partition Fetch(const std::string& rack, int64_t offset = 0, int32_t epoch = -1) {
    const FetchRequest::Partition partition{
        .current_leader_epoch = epoch, .fetch_offset = offset, .max_bytes = 1 << 20};
    const FetchRequest request{.topics = {{.name = "t", .partitions = {partition}}},
                               .rack_id = rack};
    return Ask(request, 12).topics.at(0).partitions.at(0);
  }
  static size_t BytesOf(const FetchResponse::Partition& answer) {
    return answer.records.value_or(Records()).size();
  }

  static inline std::atomic<int64_t> clock_us = 0;
  const TopicPartition where_{"t", 0};
};

TEST_F(KafkaRacks, ALeaderSendsAReaderToItsRackAndKeepsOneThatComesBack) {
  LeadAt(NodeId(1));
  for (const char* rack : {"", "r1", "elsewhere"}) {
    EXPECT_EQ(Fetch(rack).preferred_read_replica, -1) << rack;
    EXPECT_GT(BytesOf(Fetch(rack)), 0U) << rack;
  }
  FetchResponse::Partition sent;
  ASSERT_TRUE(Eventually([&] { return (sent = Fetch("r3")).preferred_read_replica == 3; }));
  EXPECT_EQ(sent.error_code, Code::kNone);
  EXPECT_EQ(BytesOf(sent), 0U);
  EXPECT_EQ(dispatcher_.stats().sent_to_followers, 1U);

  EXPECT_GT(BytesOf(Fetch("r3")), 0U);
  EXPECT_EQ(Fetch("r3", 1).preferred_read_replica, -1);
  EXPECT_TRUE(Eventually([&] { return Fetch("r2").preferred_read_replica == 2; }))
      << "a reader of another rack is another reader";
  clock_us += Referrals::kRememberUs;
  EXPECT_TRUE(Eventually([&] { return Fetch("r3", 1).preferred_read_replica == 3; }));
}

TEST_F(KafkaRacks, ReadersWithOneAddressAndClientIdAreEachSentOnAtOnce) {
  LeadAt(NodeId(1));
  ASSERT_TRUE(Eventually([&] { return Fetch("r3").preferred_read_replica == 3; }));
  const FetchRequest request{.topics = {{.name = "t", .partitions = {{.max_bytes = 1 << 20}}}},
                             .rack_id = "r3"};
  for (int reader = 0; reader < 3; ++reader) {
    connection_ =
        std::make_shared<Connection>(dispatcher_.shared(), std::make_shared<ListenerPolicy>(), "",
                                     [](Callback<> task) { task(); });
    EXPECT_EQ(Ask(request, 12).topics.at(0).partitions.at(0).preferred_read_replica, 3) << reader;
  }
  connection_ = nullptr;
}

TEST_F(KafkaRacks, NoReaderIsSentToANodeThatIsGoneOrDrained) {
  LeadAt(NodeId(1));
  broker_.SetDead(NodeId(2));
  broker_.SetCondition(NodeId(3), {.draining = true});
  EXPECT_GT(BytesOf(Fetch("r2")), 0U);
  EXPECT_GT(BytesOf(Fetch("r3")), 0U);
}

TEST_F(KafkaRacks, AFollowerServesItsRackAndNamesTheLeaderToOthers) {
  LeadAt(NodeId(2));
  EXPECT_TRUE(Eventually([&] { return BytesOf(Fetch("r1")) > 0; }));
  broker_.SetKnownLeader(where_, KnownLeader{.node = NodeId(2), .epoch = 5});
  EXPECT_EQ(Fetch("r1", 0, 4).error_code, Code::kFencedLeaderEpoch);
  EXPECT_EQ(Fetch("r1", 7).error_code, Code::kNotLeaderOrFollower) << "beyond its end";
  EXPECT_EQ(Fetch("").error_code, Code::kNotLeaderOrFollower);
  EXPECT_EQ(Fetch("").preferred_read_replica, -1);
  EXPECT_EQ(Fetch("r3").error_code, Code::kNotLeaderOrFollower);
  EXPECT_EQ(Fetch("r3").preferred_read_replica, 2);
}

TEST_F(KafkaRacks, AFollowerThatLagsOrKnowsNoLeaderSendsItsReadersOn) {
  LeadAt(NodeId(3));
  broker_.SetKnownLeader(where_, KnownLeader{.node = NodeId(3), .lagging = {NodeId(1)}});
  const FetchResponse::Partition lagging = Fetch("r1");
  EXPECT_EQ(lagging.error_code, Code::kNotLeaderOrFollower);
  EXPECT_EQ(lagging.preferred_read_replica, 3);
  broker_.SetKnownLeader(where_, std::nullopt);
  EXPECT_THAT(Fetch("r1").preferred_read_replica, ::testing::AnyOf(2, 3));
  EXPECT_EQ(Fetch("r2").preferred_read_replica, -1);
  EXPECT_EQ(dispatcher_.stats().sent_on, 2U);
}

}  // namespace
}  // namespace jangada::server::kafka
