// NodeCondition: what each node tells the others of itself once a second. Soft: seconds old, and
// good for people, patience and placement only, never for votes or acknowledgements.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "raft/types.h"

namespace jangada::server {

struct NodeCondition {
  int64_t disk_free_bytes = 0;
  int64_t disk_total_bytes = 0;
  bool accepts_produce = true;  // false below storage.min_free_bytes
  bool draining = false;        // it is being stopped
  /// Groups whose replica on this node was found damaged and is being repaired from its peers; at
  /// most kMaxRepairingTold of them.
  std::vector<GroupId> repairing;
  uint64_t repaired = 0;       // repairs that have ended, since the node's process began
  std::string version;         // of its program
  uint32_t feature_level = 1;  // the newest that its program knows
  int64_t date_ms = 0;         // its wall clock as it told this
  /// For how long its disk has not finished a write, once that is longer than raft.disk_stall_ms;
  /// else 0.
  int64_t disk_stalled_ms = 0;
  std::string commit = {};  // of its program
  bool has_bucket = false;
  /// How often its link stalled in the last minute (server/node/peers/link_watch.h). nullopt: it
  /// does not know, or is no measure for other nodes.
  std::optional<uint32_t> link_stalls = {};
  bool bad_link = false;  // it wants to lead only what no other node can
  friend bool operator==(const NodeCondition&, const NodeCondition&) = default;
};

/// A bound on one status: with more damage than this the disk is to be replaced, not read about.
inline constexpr size_t kMaxRepairingTold = 1024;

struct LeaderHint {
  GroupId group;
  NodeId leader;
  raft::Term term = 0;
  /// Its followers that lack what it held a second or more ago (server/replication/lag_watch.h).
  std::vector<NodeId> lagging = {};
};

/// The age of a node's data folder (server/node/identity/rollback_guard.h).
struct FolderGeneration {
  Uuid lineage;  // numbers of different lineages do not compare; zero: not told
  uint64_t number = 0;
  friend bool operator==(const FolderGeneration&, const FolderGeneration&) = default;
  static void Fields(auto& m, auto& v) { v(m.lineage), v(m.number); }
};

/// Soft state that every node tells every other: every second, with the leaderships whose lagging
/// followers changed, and at once when a leadership did; with all its leaderships when that may be
/// news (server/node/peers/status_publisher.h). The controller's leader takes it as a sign of life.
struct NodeStatus {
  NodeId from;
  bool full = false;  // `leaders` lists every group that `from` leads (and is ready to serve)
  std::vector<LeaderHint> leaders;
  NodeCondition condition;
  FolderGeneration generation = {};
  std::vector<NodeId> unheard = {};  // the members whose statuses do not reach `from`
};

/// A node as this one knows it.
struct NodeView {
  bool live = false;        // heard from recently
  NodeCondition condition;  // what it told last; the default if it was never heard from
  /// By how much its clock is ahead of most nodes'; negative: behind; 0 also where it is not known.
  int64_t clock_ahead_ms = 0;
};

}  // namespace jangada::server
