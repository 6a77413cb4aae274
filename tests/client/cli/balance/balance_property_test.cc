// Balances of seeded clusters of 1 to 100 nodes in uneven racks, of which some nodes are new, and
// what status advises for them.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "base/random.h"
#include "client/cli/balance/balance_plan.h"
#include "server/diagnosis/diagnose.h"
#include "server/diagnosis/partition_classes.h"
#include "tests/seeds.h"

namespace jangada::client {
namespace {

constexpr const char* kInternalTopic = "__consumer_offsets";

/// Its partitions lie on its first nodes, without regard to racks. A partition's number is its
/// place in the layout.
Layout SeededLayout(Random& random, int32_t nodes, uint64_t most_topics, uint64_t most_bytes) {
  const auto up_to = [&](uint64_t most) { return static_cast<int32_t>(random.Between(1, most)); };
  const uint64_t racks = random.Below(5);
  Layout layout;
  for (int32_t id = 1; id <= nodes; ++id) {
    NodeView& node = layout.nodes[id].view;
    node.live = true;
    node.disk_free_bytes = int64_t{1} << 50;
    if (racks > 0) node.rack = std::to_string(std::min(random.Below(racks), random.Below(racks)));
  }
  const int32_t old_nodes = up_to(nodes);
  for (int32_t topic = up_to(most_topics); topic > 0; --topic) {
    const std::string name = topic == 2 ? kInternalTopic : std::to_string(topic);
    const int32_t among = topic == 2 ? nodes : old_nodes;
    const auto replicas = static_cast<size_t>(std::min(up_to(3), among));
    for (int32_t left = random.Chance(1, 6) ? up_to(3 * nodes) : up_to(2); left > 0; --left) {
      std::vector<int32_t> holders;
      while (holders.size() < replicas) {
        const int32_t node = up_to(among);
        if (std::ranges::count(holders, node) == 0) holders.push_back(node);
      }
      layout.partitions.push_back({{name, static_cast<int32_t>(layout.partitions.size())},
                                   holders,
                                   static_cast<int64_t>(random.Below(most_bytes + 1))});
    }
  }
  return layout;
}

void CarryOut(const BalancePlan& plan, Layout& layout) {
  for (const Move& move : plan.moves) {
    layout.partitions[static_cast<size_t>(move.where.partition)].replicas = move.to;
  }
}

/// The widest difference between two nodes of one rack.
int64_t GapWithinRacks(const Layout& layout, std::map<int32_t, int64_t> counts) {
  std::map<std::string, std::set<int64_t>> found;
  for (const auto& [id, node] : layout.nodes) found[node.view.rack].insert(counts[id]);
  int64_t gap = 0;
  for (const auto& [rack, some] : found) gap = std::max(gap, *some.rbegin() - *some.begin());
  return gap;
}

/// As a healthy node 1 would report it.
bool IsBalanceAdvised(const Layout& layout) {
  diagnosis::Evidence evidence;
  v1::NodeReport& view = evidence.view;
  view.set_node_id(1);
  view.set_cluster_id("ours");
  view.set_controller(1);
  view.set_uptime_ms(3'600'000);
  std::map<int32_t, int32_t> leaders;
  diagnosis::PartitionClasses classes(view);
  for (const auto& [where, replicas, bytes] : layout.partitions) {
    if (where.topic != kInternalTopic) ++leaders[replicas[0]];
    classes.Add(where.topic, {.replicas = replicas,
                              .replication_factor = static_cast<int32_t>(replicas.size()),
                              .leader = replicas[0]});
  }
  for (const auto& [id, node] : layout.nodes) {
    v1::NodeReport::Member& member = *view.add_members();
    member.set_node_id(id);
    member.set_rack(node.view.rack);
    member.set_connected(true);
    member.set_preferred_leaders(leaders[id]);
  }
  const v1::GetStatusResponse status = diagnosis::Diagnose(evidence);
  return std::ranges::any_of(
      status.causes(), [](const v1::Cause& cause) { return cause.kind() == "leaders_uneven"; });
}

TEST(BalanceProperty, EveryNodeEndsWithItsShareAndNoSecondPlanIsNeeded) {
  for (const int32_t nodes : {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 15, 19, 24, 30, 45, 60, 100}) {
    SCOPED_TRACE(testing::Message() << nodes << " nodes, seed " << TestSeed(nodes));
    Random random(TestSeed(nodes));
    const bool has_large = random.Chance(1, 3);
    Layout layout = SeededLayout(random, nodes, 30, has_large ? 100 << 20 : 100);
    CarryOut(PlanBalance(layout, {}, false), layout);

    std::set<std::string> all_racks;
    for (const auto& [id, node] : layout.nodes) all_racks.insert(node.view.rack);
    std::map<int32_t, int64_t> totals;
    std::map<std::string, std::map<int32_t, int64_t>> topics;
    for (const auto& [where, replicas, bytes] : layout.partitions) {
      std::set<std::string> racks;
      for (const int32_t node : replicas) {
        racks.insert(layout.nodes.at(node).view.rack);
        ++totals[node];
        ++topics[where.topic][node];
      }
      ASSERT_EQ(std::set(replicas.begin(), replicas.end()).size(), replicas.size());
      ASSERT_EQ(racks.size(), std::min(replicas.size(), all_racks.size()));
    }
    for (const auto& [name, counts] : topics) ASSERT_LE(GapWithinRacks(layout, counts), 1) << name;
    ASSERT_TRUE(has_large || GapWithinRacks(layout, totals) <= 1);
    ASSERT_TRUE(PlanBalance(layout, {}, false).moves.empty());
    ASSERT_FALSE(IsBalanceAdvised(layout));
  }
}

TEST(BalanceProperty, StatusAdvisesOnlyABalanceThatMovesSomething) {
  int advised = 0;
  for (uint64_t run = 0; run < 1'000; ++run) {
    SCOPED_TRACE(testing::Message() << "seed " << TestSeed(run));
    Random random(TestSeed(run));
    const auto nodes = static_cast<int32_t>(random.Between(2, 7));
    Layout layout = SeededLayout(random, nodes, 8, random.Chance(1, 2) ? 100 << 20 : 0);
    // Where one partition has nearly all the bytes, the numbers of replicas may stay uneven.
    if (random.Chance(1, 2)) layout.partitions.front().bytes = int64_t{1} << 36;
    const BalancePlan plan = PlanBalance(layout, {}, false);
    if (IsBalanceAdvised(layout)) {
      ++advised;
      ASSERT_FALSE(plan.moves.empty());
    }
    CarryOut(plan, layout);
    ASSERT_FALSE(IsBalanceAdvised(layout));
  }
  EXPECT_GT(advised, 200);
}

}  // namespace
}  // namespace jangada::client
