// The trash: deleted topics that can be undeleted (ClusterMetadata::trash). Their Raft groups keep
// running, and are repaired and moved off removed nodes like all others, so a topic comes back with
// every acknowledged record or not at all. The trash yields to everything else; this file decides
// when a topic is purged. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "server/cluster/cluster_metadata.h"
#include "server/cluster/node_status.h"

namespace jangada::server {

/// Deleted topics still cost memory and heartbeats: beyond these bounds the oldest are purged.
inline constexpr size_t kMaxTrashTopics = 1'000;
inline constexpr size_t kMaxTrashPartitions = 10'000;
/// A store needs about this long to give the space of a purged topic back to its disk.
inline constexpr int64_t kReclaimUs = 30'000'000;

struct TrashPolicy {
  int64_t retention_ms = 0;     // trash.retention_ms; 0: there is no trash
  int64_t min_free_bytes = -1;  // trash.min_free_bytes; negative: auto
  int64_t reserved_bytes = 0;   // storage.min_free_bytes where it is set: added to auto
  int64_t now_ms = 0;           // since 1970
  bool clock_agreed = false;    // by most nodes: else nothing is purged for its age
  std::map<NodeId, NodeView> nodes;
};

enum class PurgeReason : uint8_t { kExpired, kTooMany, kDiskFull, kDiskShort };

struct Purge {
  std::vector<Uuid> topics;  // empty: nothing is due
  PurgeReason reason = PurgeReason::kExpired;
};

/// What is due for the first reason that applies. A disk that refuses records loses all its deleted
/// topics. One that is merely short loses the older half, but not while `reclaiming`: the last such
/// purge may turn out to be enough.
Purge PlanPurge(const ClusterMetadata& metadata, const TrashPolicy& policy, bool reclaiming);

/// For the log.
const char* Describe(PurgeReason reason);

/// The topics in the trash, oldest first.
std::vector<std::shared_ptr<const TopicInfo>> TrashByAge(const ClusterMetadata& metadata);

}  // namespace jangada::server
