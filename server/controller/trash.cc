#include "server/controller/trash.h"

#include <algorithm>
#include <set>

#include "server/controller/apply_record.h"

namespace jangada::server {
namespace {

using Topics = std::vector<std::shared_ptr<const TopicInfo>>;

static_assert(kMaxTrashPartitions >= kMaxPartitionsPerTopic, "the largest topic must fit");

/// Enough for minutes of records, so that the space is back before a producer is refused.
constexpr int64_t kAutoMinFreeBytes = int64_t{10} << 30;
constexpr int64_t kAutoMinFreeDivisor = 10;

std::vector<Uuid> Expired(const Topics& trash, const TrashPolicy& policy) {
  std::vector<Uuid> ids;
  for (const auto& topic : trash) {
    const bool old =
        policy.clock_agreed && *topic->deleted_at_ms <= policy.now_ms - policy.retention_ms;
    if (old || policy.retention_ms == 0) ids.push_back(topic->id);
  }
  return ids;
}

std::vector<Uuid> TooMany(const Topics& trash, const ClusterMetadata& metadata) {
  std::vector<Uuid> ids;
  size_t partitions = metadata.partitions.in_trash;
  for (const auto& topic : trash) {
    if (trash.size() - ids.size() <= kMaxTrashTopics && partitions <= kMaxTrashPartitions &&
        partitions + metadata.partitions.live <= kMaxPartitionsOfCluster) {
      break;
    }
    ids.push_back(topic->id);
    partitions -= topic->partitions.size();
  }
  return ids;
}

bool IsShort(const NodeCondition& disk, const TrashPolicy& policy) {
  if (disk.disk_total_bytes == 0) return false;  // not known
  if (policy.min_free_bytes >= 0) return disk.disk_free_bytes < policy.min_free_bytes;
  return disk.disk_free_bytes - policy.reserved_bytes <
         std::min(kAutoMinFreeBytes, disk.disk_total_bytes / kAutoMinFreeDivisor);
}

std::vector<Uuid> HeldBy(const std::set<NodeId>& nodes, const Topics& trash) {
  std::vector<Uuid> ids;
  if (nodes.empty()) return ids;
  const auto among = [&](NodeId node) { return nodes.contains(node); };
  const auto held = [&](const PartitionInfo& partition) {
    return std::any_of(partition.replicas.begin(), partition.replicas.end(), among) ||
           std::any_of(partition.leaving.begin(), partition.leaving.end(), among);
  };
  for (const auto& topic : trash) {
    if (std::any_of(topic->partitions.begin(), topic->partitions.end(), held)) {
      ids.push_back(topic->id);
    }
  }
  return ids;
}

}  // namespace

Purge PlanPurge(const ClusterMetadata& metadata, const TrashPolicy& policy, bool reclaiming) {
  const Topics trash = TrashByAge(metadata);
  if (auto ids = Expired(trash, policy); !ids.empty()) return {ids, PurgeReason::kExpired};
  if (auto ids = TooMany(trash, metadata); !ids.empty()) return {ids, PurgeReason::kTooMany};
  std::set<NodeId> full;
  std::set<NodeId> short_of_space;
  for (const auto& [id, node] : policy.nodes) {
    if (node.live && !node.condition.accepts_produce) full.insert(id);
    if (node.live && IsShort(node.condition, policy)) short_of_space.insert(id);
  }
  if (auto ids = HeldBy(full, trash); !ids.empty()) return {ids, PurgeReason::kDiskFull};
  if (reclaiming) return {};
  std::vector<Uuid> ids = HeldBy(short_of_space, trash);
  ids.resize((ids.size() + 1) / 2);
  return {ids, PurgeReason::kDiskShort};
}

const char* Describe(PurgeReason reason) {
  switch (reason) {
    case PurgeReason::kExpired: return "trash.retention_ms has passed";
    case PurgeReason::kTooMany: return "there are too many topics or partitions";
    case PurgeReason::kDiskFull: return "a disk is full";
    case PurgeReason::kDiskShort: return "a disk has less than trash.min_free_bytes";
  }
  return "";
}

Topics TrashByAge(const ClusterMetadata& metadata) {
  Topics trash;
  for (const auto& [id, topic] : metadata.trash) trash.push_back(topic);
  std::stable_sort(trash.begin(), trash.end(), [](const auto& one, const auto& other) {
    return one->deleted_at_ms < other->deleted_at_ms;
  });
  return trash;
}

}  // namespace jangada::server
