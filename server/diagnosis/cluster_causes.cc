// The causes that no machine's trouble explains: elections, replicas that lag or are missing,
// changes under way, and what an operator should know of a healthy cluster.
#include <algorithm>
#include <ranges>
#include <set>

#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/partition_classes.h"
#include "server/diagnosis/run_ends.h"

namespace jangada::diagnosis {
namespace {

/// An election or a lag that is younger is ordinary.
constexpr int64_t kPatienceMs = 10'000;
constexpr int64_t kRestartRememberedMs = 600'000;
/// Restarts closer together had one reason.
constexpr int64_t kTogetherMs = 2'000;

bool IsFresh(int64_t for_ms) { return for_ms >= 0 && for_ms < kPatienceMs; }

struct Selection {
  int32_t count = 0;
  std::string topic;     // of one of them, rather not an internal one
  int32_t replicas = 0;  // that it has
};

template <class Predicate>
Selection Select(const Assessment& all, Predicate holds) {
  Selection selection;
  for (const PartitionFacts& facts : all.partitions) {
    if (!holds(facts)) continue;
    selection.count += facts.partitions->count();
    if (!selection.topic.empty() && facts.partitions->topic().starts_with("__")) continue;
    selection.topic = facts.partitions->topic();
    selection.replicas = facts.partitions->replicas_size();
  }
  return selection;
}

void AddElection(Finding finding, const std::string& if_it_lasts, CauseList& causes) {
  const bool fresh = IsFresh(finding.for_ms);
  finding.severity = fresh ? v1::Cause::WARNING : v1::Cause::CRITICAL;
  finding.next = fresh ? "an election is under way, so ask again in a moment" : if_it_lasts;
  causes.Add(finding);
}

bool HasLostEntries(const std::string& topic, const Assessment& all) {
  return std::ranges::any_of(all.nodes, [&topic](const auto& node) {
    const v1::NodeReport* report = node.second.report;
    return report != nullptr &&
           std::ranges::count(report->losses(), topic, &v1::NodeReport::Loss::topic) > 0;
  });
}

bool CouldElect(const PartitionFacts& facts) { return !facts.led && facts.has_majority; }

/// For partitions that have no leader although a majority of their replicas runs.
std::string AdviceWithoutLeader(const std::string& topic, const Assessment& all) {
  const std::string details = "; details: jangada topic describe ";
  if (HasLostEntries(topic, all)) {
    return "enough replicas run, but may need an entry of which none has a sound copy" + details +
           topic;
  }
  // The reports name only the replicas that a partition moves to, and those may not vote yet.
  const Selection moving = Select(all, [](const PartitionFacts& facts) {
    return CouldElect(facts) && facts.partitions->moving();
  });
  if (moving.count > 0 && all.CountTakingPart() < all.nodes.size()) {
    return "a moving partition may need its earlier replicas, so start the nodes that are down" +
           details + moving.topic;
  }
  return "enough replicas run, so check the nodes for overload" + details + topic;
}

void FindElections(const Assessment& all, CauseList& causes) {
  const v1::NodeReport& view = all.view;
  // A node that is cut off does not hear of the leaders that there are.
  if (!all.HasMajority() || all.NodesIn(NodeState::kCutOff).contains(view.node_id())) return;
  if (view.controller() == 0) {
    AddElection({.kind = "no_controller",
                 .what = "the cluster has had no controller",
                 .for_ms = view.no_controller_for_ms(),
                 .impact = "topics and nodes cannot be changed"},
                "start the nodes that are down, and look for group=0 in the others' logs", causes);
  }
  const Selection leaderless = Select(all, CouldElect);
  if (leaderless.count == 0) return;
  AddElection({.kind = "no_leader",
               .what = Counted(leaderless.count, "{partition has|partitions have} had no leader"),
               .for_ms = view.leaderless_for_ms(),
               .impact = "their clients wait",
               .partitions = leaderless.count},
              AdviceWithoutLeader(leaderless.topic, all), causes);
}

/// Whether another cause says why the node's replicas lag.
bool IsLagExplained(int32_t id, const Assessment& all) {
  const NodeFacts& node = all.nodes.at(id);
  const auto touches = [id](const auto& link) {
    return link.first.first == id || link.first.second == id;
  };
  return node.state != NodeState::kUp || !node.takes_part || all.slow.Explains(id) ||
         node.condition->has_disk_full_for_ms() || node.condition->has_repairing_for_ms() ||
         (node.report != nullptr && node.report->has_disk_slow_for_ms()) ||
         std::ranges::any_of(all.broken_links, touches);
}

void FindLag(const Assessment& all, CauseList& causes) {
  for (const auto& [id, node] : all.nodes) {
    if (IsLagExplained(id, all)) continue;
    const Selection behind = Select(all, [id = id](const PartitionFacts& facts) {
      return facts.led && !facts.partitions->moving() &&
             std::ranges::count(facts.partitions->lagging(), id) > 0;
    });
    if (behind.count == 0) continue;
    const Member& member = *node.member;
    const int64_t for_ms = member.lagging_for_ms();
    causes.Add(
        {.kind = "replicas_behind",
         .severity = IsFresh(for_ms) ? v1::Cause::NOTICE : v1::Cause::WARNING,
         .nodes = {id},
         .what = "{nodes} has been behind its leaders",
         .for_ms = for_ms,
         .impact = Counted(behind.count, "{partition is|partitions are} short of replicas"),
         .partitions = behind.count,
         .next =
             "if it lasts, check its load and network; to wait for it: jangada wait --caught-up"});
  }
}

void FindMissingNodes(const Assessment& all, CauseList& causes) {
  const Selection few = Select(all, [](const PartitionFacts& facts) {
    return facts.partitions->replicas_size() < facts.partitions->replication_factor();
  });
  if (few.count == 0 || !all.NodesIn(NodeState::kUnregistered).empty()) return;
  causes.Add(
      {.kind = "too_few_nodes",
       .what = "the cluster has had too few nodes",
       .for_ms = all.view.too_few_nodes_for_ms(),
       .impact = Counted(few.count, "{partition has|partitions have} fewer replicas than wanted"),
       .partitions = few.count,
       .next = "start another node after: jangada node add ID, or ask for fewer in each topic, "
               "as in: jangada topic alter " +
               few.topic + " --replicas " + std::to_string(few.replicas)});
}

void FindChanges(const Assessment& all, CauseList& causes) {
  const int32_t moving = all.Counts().moving();
  Finding change{.kind = "partitions_moving",
                 .severity = v1::Cause::NOTICE,
                 .what = Counted(moving, "{partition has|partitions have} been moving"),
                 .for_ms = all.view.moving_for_ms(),
                 .partitions = moving,
                 .next = "wait: jangada wait --caught-up"};
  for (const auto& [id, node] : all.nodes) {
    if (!node.member->has_removing_for_ms()) continue;
    change.kind = "node_leaving";
    change.nodes.insert(id);
    change.what = "{nodes} {has|have} been leaving the cluster";
    change.for_ms = node.member->removing_for_ms();
    const Selection also_without_leader =
        Select(all, [](const PartitionFacts& facts) { return facts.partitions->moving(); });
    change.impact =
        Counted(also_without_leader.count, "{partition is|partitions are} still moving");
  }
  if (moving > 0 || !change.nodes.empty()) causes.Add(change);
}

/// Whether a balance gives something to `idle`, which leads none of the clients' partitions. The
/// report lacks sizes and most topics' names, so only two cases are certain.
bool WouldBalanceHelp(const Assessment& all, int32_t idle) {
  std::map<int32_t, int32_t> holds, leads, follows;  // the last: where `idle` does, by leader
  for (const PartitionClass& some : all.view.partitions()) {
    leads[some.leader()] += some.count();
    for (const int32_t node : some.replicas()) holds[node] += some.count();
    if (std::ranges::count(some.replicas(), idle) > 0) follows[some.leader()] += some.count();
  }
  // It follows a node that leads more, and not only in internal topics, of which it may lead its
  // share.
  for (const auto& [leader, count] : follows) {
    if (!all.nodes.contains(leader) || leads[leader] < leads[idle] + 2) continue;
    if (count > leads[leader] - all.nodes.at(leader).member->preferred_leaders()) return true;
  }
  // It is empty, and can take a replica from a node with several, without crowding its rack.
  if (holds[idle] > 0) return false;
  const std::string& rack = all.nodes.at(idle).member->rack();
  const auto is_rack_mate = [&](int32_t node) {
    return !rack.empty() && all.nodes.contains(node) && all.nodes.at(node).member->rack() == rack;
  };
  return std::ranges::any_of(all.view.partitions(), [&](const PartitionClass& some) {
    const bool is_rack_free = std::ranges::none_of(some.replicas(), is_rack_mate);
    return std::ranges::any_of(some.replicas(), [&](int32_t node) {
      return holds[node] >= 2 && (is_rack_free || is_rack_mate(node));
    });
  });
}

/// Only the plain case, so that the line never asks for what balancing would not do.
void FindIdleNodes(const Assessment& all, CauseList& causes) {
  Finding idle{.kind = "leaders_uneven",
               .severity = v1::Cause::NOTICE,
               .what = "{nodes} {leads|lead} no partition of any topic",
               .next = "spread the load: jangada cluster balance"};
  int32_t most = 2;
  for (const auto& [id, node] : all.nodes) {
    if (node.member->has_removing_for_ms()) return;  // a balance is refused until it has left
    const int32_t leaders = node.member->preferred_leaders();
    if (leaders <= most) continue;
    most = leaders;
    idle.impact = Named({id}) + " leads " + Counted(leaders, "partitions");
  }
  if (idle.impact.empty()) return;
  for (const auto& [id, node] : all.nodes) {
    if (node.member->preferred_leaders() == 0 && WouldBalanceHelp(all, id)) idle.nodes.insert(id);
  }
  if (!idle.nodes.empty()) causes.Add(idle);
}

void FindRestarts(const Assessment& all, CauseList& causes) {
  Finding restart{.kind = "node_restarted",
                  .severity = v1::Cause::NOTICE,
                  .what = "{nodes} restarted{|, the last}",
                  .for_ms = kRestartRememberedMs,
                  .preposition = "at",
                  .next = "if that was not planned, read {its log|their logs} before that time"};
  int64_t longest_ms = 0;
  std::map<std::string, Nodes> ends;
  for (const auto& [id, node] : all.nodes) {
    if (node.state != NodeState::kUp || node.report == nullptr) continue;
    const int64_t uptime_ms = node.report->uptime_ms();
    if (!node.report->restarted() || uptime_ms >= kRestartRememberedMs) continue;
    restart.nodes.insert(id);
    restart.for_ms = std::min(restart.for_ms, uptime_ms);
    longest_ms = std::max(longest_ms, uptime_ms);
    if (!node.report->last_end().empty()) ends[node.report->last_end()].insert(id);
  }
  if (restart.nodes.empty()) return;
  std::vector<std::string> told;
  for (const auto& [end, nodes] : ends) {
    told.push_back((nodes == restart.nodes ? "{it|each}" : Named(nodes)) + " " + end);
  }
  restart.impact = Listed(std::move(told));
  if (restart.nodes.size() > 1 && restart.nodes.size() == all.nodes.size() &&
      longest_ms - restart.for_ms < kTogetherMs && !ends.contains(kWasStopped)) {
    restart.kind = "cluster_restarted";
    restart.what = "all nodes restarted together";
    restart.next = "if that was not planned, look for a power loss";
  }
  causes.Add(restart);
}

void FindUpgrade(const Assessment& all, CauseList& causes) {
  if (!all.view.has_upgrade_for_ms()) return;
  const std::string& hindrance = all.view.upgrade_hindrance();
  causes.Add({.kind = "upgrade_unfinished",
              .severity = v1::Cause::NOTICE,
              .what = "an upgrade has been under way",
              .for_ms = all.view.upgrade_for_ms(),
              .impact = hindrance.empty() ? "all nodes run the new version" : hindrance,
              .next = std::string(hindrance.empty() ? "" : "once all nodes run the new version, ") +
                      "to end it, with no way back: jangada cluster finalize-upgrade"});
}

/// Adds `finding` about the partitions that are to have only `replicas`, and names their topics.
void AddFewReplicas(const Assessment& all, int32_t replicas, Finding finding, CauseList& causes) {
  std::set<std::string> topics;
  for (const PartitionFacts& facts : all.partitions) {
    if (facts.partitions->replication_factor() != replicas) continue;
    finding.partitions += facts.partitions->count();
    topics.insert(facts.partitions->topic());
  }
  if (topics.empty() || all.nodes.size() < 3) return;
  finding.severity = v1::Cause::NOTICE;
  finding.what = Counted(finding.partitions, "{partition has|partitions have} " + finding.what);
  finding.next = "add replicas: jangada topic alter ";
  for (const std::string& topic : topics | std::views::take(PartitionClasses::kNamedTopics)) {
    finding.next += topic + " ";
  }
  finding.next += "--replicas 3";
  if (topics.size() > PartitionClasses::kNamedTopics) finding.next += ", then ask again for more";
  causes.Add(finding);
}

void FindFewReplicas(const Assessment& all, CauseList& causes) {
  AddFewReplicas(all, 1,
                 {.kind = "single_replica",
                  .what = "only one replica",
                  .impact = "one lost disk loses records"},
                 causes);
  AddFewReplicas(all, 2,
                 {.kind = "two_replicas",
                  .what = "only two replicas",
                  .impact = "a majority needs both, so one node that is down stops writes"},
                 causes);
}

}  // namespace

void FindClusterCauses(const Assessment& all, CauseList& causes) {
  FindElections(all, causes);
  FindMissingNodes(all, causes);
  FindLag(all, causes);
  FindChanges(all, causes);
  FindRestarts(all, causes);
  if (!causes.IsHealthy()) return;  // advice can wait until the incident is over
  FindUpgrade(all, causes);
  FindIdleNodes(all, causes);
  FindControllerInOneRack(all, causes);
  FindFewReplicas(all, causes);
}

}  // namespace jangada::diagnosis
