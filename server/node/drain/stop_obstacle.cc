#include "server/node/drain/stop_obstacle.h"

#include <algorithm>
#include <functional>

#include "server/cluster/inspection.h"

namespace jangada::server {
namespace {

using Kind = StopObstacle::Kind;

/// Why another node cannot be counted on.
std::optional<Kind> TroubleOf(const StopView& view, GroupId group, NodeId node) {
  const auto found = view.nodes.find(node);
  if (found == view.nodes.end() || !found->second.live) return Kind::kNodeDown;
  const NodeCondition& condition = found->second.condition;
  if (condition.draining) return Kind::kNodeDrained;
  // A full disk still takes the controller's few bytes, but records only while its reserve lasts.
  const bool full = !condition.accepts_produce && group != kControllerGroup;
  if (full || condition.disk_stalled_ms > 0 || std::ranges::count(condition.repairing, group) > 0) {
    return Kind::kNodeImpaired;
  }
  return std::nullopt;
}

std::string Sentence(const StopObstacle& obstacle, const std::vector<std::string>& names) {
  const std::string id = std::to_string(obstacle.node.value());
  const size_t more = names.size() - 1;
  std::string groups = names.front();
  if (more > 0) {
    groups += " and " + std::to_string(more) + (groups == kControllerName ? "" : " more") +
              (more == 1 ? " partition" : " partitions");
  }
  const std::string lost = groups + " would have no majority";
  switch (obstacle.kind) {
    case Kind::kTooFewReplicas:
      return lost + " with fewer than 3 replicas: " +
             (names.front() == kControllerName ? "add nodes until there are 3"
                                               : "run `jangada topic alter TOPIC --replicas 3`");
    case Kind::kNodeDown: return "node " + id + " is down, so " + lost + ": start it first";
    case Kind::kNodeDrained:
      return "node " + id + " is drained or being stopped, so " + lost +
             ": restart it first, or run `jangada node undrain " + id + "`";
    case Kind::kNodeImpaired:
      return "node " + id + " has a full or hung disk, or replicas under repair, so " + lost +
             ": see `jangada status`";
    case Kind::kNoLeader: return "no leader answers for " + groups;
    case Kind::kLedHere: return "it still leads " + groups;
    case Kind::kBehind:
    case Kind::kSlightlyBehind: return "node " + id + " is still catching up on " + groups;
  }
  return {};
}

}  // namespace

std::optional<StopObstacle> JudgeVoters(const StopView& view, GroupId group,
                                        const std::vector<NodeId>& voters) {
  if (std::ranges::count(voters, view.self) == 0) return std::nullopt;
  if (voters.size() < 3) return StopObstacle{Kind::kTooFewReplicas, {}};
  std::vector<StopObstacle> troubles;
  for (const NodeId node : voters) {
    if (node == view.self) continue;
    if (const auto trouble = TroubleOf(view, group, node)) troubles.push_back({*trouble, node});
  }
  if (voters.size() - 1 - troubles.size() > voters.size() / 2) return std::nullopt;
  return std::ranges::min(troubles);
}

std::optional<StopObstacle> JudgeReplicas(const StopView& view, const PartitionView& partition,
                                          const StopGoals& goals) {
  std::vector<NodeId> voters;
  std::vector<StopObstacle> behind;
  size_t holders = 0;
  for (const ReplicaView& replica : partition.replicas) {
    if (!replica.voter) continue;
    voters.push_back(replica.node);
    if (replica.node == view.self || TroubleOf(view, partition.group, replica.node)) continue;
    if (HasReached(partition, replica, goals.recent)) {
      ++holders;
    } else {
      const bool has_caught_up = HasReached(partition, replica, goals.first);
      behind.push_back({has_caught_up ? Kind::kSlightlyBehind : Kind::kBehind, replica.node});
    }
  }
  if (const auto obstacle = JudgeVoters(view, partition.group, voters)) return obstacle;
  const size_t majority = voters.size() / 2 + 1;
  if (holders >= majority || std::ranges::count(voters, view.self) == 0) return std::nullopt;
  std::ranges::sort(behind, std::greater());
  return behind[majority - holders - 1];  // the slowest that the majority needs
}

StopVerdict VerdictOn(const StopObstacles& obstacles) {
  StopVerdict verdict;
  for (const auto& [obstacle, names] : obstacles) {
    if (obstacle.kind == Kind::kSlightlyBehind) continue;
    verdict.obstacles.push_back(Sentence(obstacle, names));
    verdict.permanent |= obstacle.kind == Kind::kTooFewReplicas;
  }
  return verdict;
}

}  // namespace jangada::server
