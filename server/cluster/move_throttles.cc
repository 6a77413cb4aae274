#include "server/cluster/move_throttles.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/text.h"

namespace jangada::server {
namespace {

// Never change silently: docs/internals/storage-format.md.
constexpr std::string_view kEntryPrefix = "reassignment.";
constexpr std::string_view kRatePrefix = "reassignment.rate.";  // NODE.THROTTLE = RATE
constexpr std::string_view kMarkPrefix = "reassignment.move.";  // GROUP.REVISION = NODE,NODE

/// Empty unless the text holds nothing but numbers and single separators.
std::vector<int64_t> SplitNumbers(std::string_view text, char separator) {
  std::vector<int64_t> numbers;
  for (const std::string_view part : SplitIntoViews(text, separator)) {
    const std::optional<int64_t> number = ParseThrottle(part);
    if (!number) return {};
    numbers.push_back(*number);
  }
  return numbers;
}

auto EntriesWith(const ClusterMetadata& metadata, std::string_view prefix) {
  std::string after(prefix);
  ++after.back();
  return std::ranges::subrange(metadata.cluster_configs.lower_bound(std::string(prefix)),
                               metadata.cluster_configs.lower_bound(after));
}

std::string MarkPrefixOf(GroupId group) {
  return std::string(kMarkPrefix) + std::to_string(group.value()) + ".";
}

struct MoveMark {
  const PartitionInfo* partition = nullptr;  // nullptr: it is gone, or the key cannot be read
  uint64_t revision = 0;                     // that the move gives it

  bool IsToCome() const { return partition != nullptr && revision > partition->revision; }
  bool IsUnderWay() const { return partition != nullptr && revision == partition->revision; }
};

MoveMark ReadMark(const ClusterMetadata& metadata, std::string_view key) {
  const std::vector<int64_t> numbers = SplitNumbers(key.substr(kMarkPrefix.size()), '.');
  if (numbers.size() != 2) return {};
  return {metadata.FindGroup(GroupId(static_cast<uint64_t>(numbers[0]))),
          static_cast<uint64_t>(numbers[1])};
}

/// Those that a mark's value names, and that are to have the partition.
std::vector<NodeId> NewReplicas(const PartitionInfo& partition, std::string_view value) {
  const std::vector<int64_t> named = SplitNumbers(value, ',');
  std::vector<NodeId> nodes = partition.replicas;
  std::erase_if(nodes, [&](NodeId node) { return std::ranges::count(named, node.value()) == 0; });
  return nodes;
}

/// The value of the mark for a move to `replicas`: those that lack the log, also for a marked move
/// that this one overtakes.
std::string NodesToFill(const ClusterMetadata& metadata, const PartitionInfo& partition,
                        const std::vector<NodeId>& replicas) {
  const auto mark = metadata.cluster_configs.find(MarkPrefixOf(partition.group) +
                                                  std::to_string(partition.revision));
  const std::vector<NodeId> unfilled = mark == metadata.cluster_configs.end()
                                           ? std::vector<NodeId>()
                                           : NewReplicas(partition, mark->second);
  std::string text;
  for (const NodeId node : std::set(replicas.begin(), replicas.end())) {
    const bool is_filled =
        std::ranges::count(partition.replicas, node) > 0 && std::ranges::count(unfilled, node) == 0;
    if (is_filled || metadata.FindNode(node) == nullptr) continue;
    text += (text.empty() ? "" : ",") + std::to_string(node.value());
  }
  return text;
}

std::optional<int64_t> ThrottleOf(const ClusterMetadata& metadata, std::string_view throttle,
                                  NodeId node) {
  auto found = metadata.cluster_configs.find(ThrottleKey(throttle, node));
  if (found == metadata.cluster_configs.end()) {
    found = metadata.cluster_configs.find(ThrottleKey(throttle, std::nullopt));
  }
  return found == metadata.cluster_configs.end() ? std::nullopt : ParseThrottle(found->second);
}

/// The new replicas of the marked moves. A move off a node that is being removed has become a
/// repair.
std::map<GroupId, std::vector<NodeId>> MarkedCopies(const ClusterMetadata& metadata) {
  const auto is_removed = [&metadata](NodeId id) {
    const NodeInfo* node = metadata.FindNode(id);
    return node == nullptr || node->removing;
  };
  std::map<GroupId, std::vector<NodeId>> copies;
  for (const auto& [key, value] : EntriesWith(metadata, kMarkPrefix)) {
    const MoveMark mark = ReadMark(metadata, key);
    if (!mark.IsUnderWay() || std::ranges::any_of(mark.partition->leaving, is_removed)) continue;
    std::vector<NodeId> nodes = NewReplicas(*mark.partition, value);
    if (!nodes.empty()) copies[mark.partition->group] = std::move(nodes);
  }
  return copies;
}

}  // namespace

std::string ThrottleKey(std::string_view throttle, std::optional<NodeId> node) {
  return std::string(kRatePrefix) + (node ? std::to_string(node->value()) : "default") + "." +
         std::string(throttle);
}

std::optional<int64_t> ParseThrottle(std::string_view text) {
  const std::optional<int64_t> number = ParseInteger(text);
  return number && *number >= 0 ? number : std::nullopt;
}

ClusterConfigChanges MarkMoves(const ClusterMetadata& metadata,
                               const std::map<TopicPartition, std::vector<NodeId>>& moves) {
  ClusterConfigChanges changes;
  for (const auto& [key, value] : EntriesWith(metadata, kRatePrefix)) changes[key] = std::nullopt;
  for (const std::string_view throttle : kThrottles) {
    changes.erase(ThrottleKey(throttle, std::nullopt));
    for (const auto& [id, node] : metadata.nodes) changes.erase(ThrottleKey(throttle, id));
  }
  for (const auto& [key, value] : EntriesWith(metadata, kMarkPrefix)) {
    const MoveMark mark = ReadMark(metadata, key);
    if (!mark.IsToCome() && !mark.IsUnderWay()) changes[key] = std::nullopt;
  }
  for (const auto& [where, replicas] : moves) {
    const auto topic = metadata.FindTopic(where.topic);
    const auto number = static_cast<size_t>(where.partition);
    if (topic == nullptr || number >= topic->partitions.size()) continue;
    if (replicas.size() > metadata.nodes.size()) continue;  // it will be refused
    const PartitionInfo& partition = topic->partitions[number];
    std::string nodes = NodesToFill(metadata, partition, replicas);
    if (replicas == partition.replicas || nodes.empty()) continue;
    changes[MarkPrefixOf(partition.group) + std::to_string(partition.revision + 1)] =
        std::move(nodes);
  }
  return changes;
}

ClusterConfigChanges UnmarkRefusedMoves(const ClusterMetadata& metadata,
                                        const ClusterConfigChanges& marks) {
  ClusterConfigChanges changes;
  for (const auto& [key, value] : marks) {
    if (value && ReadMark(metadata, key).IsToCome()) changes[key] = std::nullopt;
  }
  return changes;
}

ClusterConfigChanges UnmarkSettledMoves(const ClusterMetadata& metadata,
                                        const PartitionInfo& partition) {
  ClusterConfigChanges changes;
  for (const auto& [key, value] : EntriesWith(metadata, MarkPrefixOf(partition.group))) {
    if (!ReadMark(metadata, key).IsToCome()) changes[key] = std::nullopt;
  }
  return changes;
}

std::map<GroupId, int64_t> ThrottledCopyRates(const ClusterMetadata& metadata, NodeId self,
                                              const std::set<GroupId>& led) {
  std::map<GroupId, int64_t> rates;
  if (EntriesWith(metadata, kRatePrefix).empty()) return rates;
  const std::map<GroupId, std::vector<NodeId>> copies = MarkedCopies(metadata);
  int64_t sent = 0;
  std::map<NodeId, int64_t> received;
  for (const auto& [group, nodes] : copies) {
    if (led.contains(group)) sent += std::ssize(nodes);
    for (const NodeId node : nodes) ++received[node];
  }
  for (const auto& [group, nodes] : copies) {
    const PartitionInfo& partition = *metadata.FindGroup(group);
    if (std::ranges::count(partition.replicas, self) +
            std::ranges::count(partition.leaving, self) ==
        0)
      continue;
    const auto limit = [&rates, group = group](std::optional<int64_t> rate, int64_t sharers) {
      if (!rate) return;
      int64_t& lowest = rates.try_emplace(group, INT64_MAX).first->second;
      lowest = std::min(lowest, std::max<int64_t>(*rate / sharers, 1));
    };
    limit(ThrottleOf(metadata, kLeaderThrottle, self), std::max<int64_t>(sent, 1));
    for (const NodeId node : nodes) {
      limit(ThrottleOf(metadata, kFollowerThrottle, node), received[node]);
    }
  }
  return rates;
}

void EraseMoveThrottles(std::map<std::string, std::string>* cluster_configs) {
  std::erase_if(*cluster_configs,
                [](const auto& entry) { return entry.first.starts_with(kEntryPrefix); });
}

}  // namespace jangada::server
