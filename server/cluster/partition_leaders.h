// PartitionLeaders: where this node believes each group's leader to be. Soft state, gathered from
// this node's own replicas and from what the other nodes tell in NodeStatus; a wrong line costs a
// client one more hop, never data. Any thread: one of the few places with a lock, above the shards.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "server/cluster/node_status.h"

namespace jangada::server {

struct ClusterMetadata;

class PartitionLeaders {
 public:
  /// For how long FindRecent remembers a leader that has no successor yet.
  static constexpr int64_t kRecentUs = 3'000'000;

  /// `now_us` is a monotonic clock for any thread. Only FindRecent depends on it.
  explicit PartitionLeaders(std::function<int64_t()> now_us = [] { return int64_t{0}; })
      : now_us_(std::move(now_us)) {}

  /// News of one leader. An older term than the known one is ignored.
  void Learn(const LeaderHint& hint);
  /// Everything that `status.from` leads, if status.full: what else it was believed to lead, it
  /// does not.
  void Learn(const NodeStatus& status);
  /// In `term`, `node` does not lead `group` (any more), and whoever led an older term doesn't
  /// either.
  void Forget(GroupId group, raft::Term term, NodeId node);
  /// The process of `node` is gone: it leads nothing.
  void ForgetNode(NodeId node);
  /// Drops the lines of groups that `metadata` knows to be deleted. Free unless there is a new
  /// version or a new line since the last call.
  void EraseDeleted(const ClusterMetadata& metadata);

  std::optional<LeaderHint> Find(GroupId group) const;
  /// The same, or else the leader of a moment ago with its own term, unless its process is gone.
  std::optional<LeaderHint> FindRecent(GroupId group) const;
  /// Every known leadership of `node`.
  std::vector<LeaderHint> LedBy(NodeId node) const;
  /// The groups whose leaders report `node` as lagging.
  std::vector<GroupId> WhereLagging(NodeId node) const;
  /// Grows whenever a group's leader or term becomes another one.
  uint64_t changes() const;

 private:
  struct Line {
    std::optional<NodeId> leader;
    raft::Term term = 0;
    std::vector<NodeId> lagging = {};  // followers, as the leader told
  };
  struct FormerLeader {
    LeaderHint hint;
    int64_t ended_us = 0;
  };

  void LearnLocked(const LeaderHint& hint);
  void SetLocked(GroupId group, Line* line, Line next);
  static LeaderHint HintOf(GroupId group, const Line& line);

  const std::function<int64_t()> now_us_;
  mutable std::mutex mutex_;
  std::unordered_map<GroupId, Line> lines_;
  std::unordered_map<GroupId, FormerLeader> former_;  // of lines without a leader
  std::set<GroupId> with_lag_;                        // the lines that name a lagging follower
  uint64_t changes_ = 0;
  uint64_t swept_version_ = 0;  // of the metadata, at the last EraseDeleted
  size_t swept_lines_ = 0;      // that it left
};

}  // namespace jangada::server
