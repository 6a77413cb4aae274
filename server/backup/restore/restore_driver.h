// RestoreDriver: a node's part of a restore. It reads the restore point, and fills the partitions
// and coordinators that this node leads. Partitions whose records reach back about equally far
// share a pass over the tails, and a few such passes run side by side. So a busy partition, which
// needs the last few tails, does not wait for a quiet one's hour. A partition that gets its leader
// later, or loses it, takes another pass.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/busy_mark.h"
#include "server/backup/point/point_loader.h"

namespace jangada::server::backup {

class RestoreDriver {
 public:
  explicit RestoreDriver(const Context& context) : context_(context) {}

  /// Call it often during a restore, and once after it.
  void Poll();

  /// The coordinators whose offsets this node has written.
  const std::set<GroupId>& restored_coordinators() const { return restored_coordinators_; }
  /// Why the restore is stalled; empty: it is not.
  const std::string& problem() const { return problem_; }

 private:
  /// A group that is led here, and is not restored.
  struct Waiting {
    GroupId group;
    raft::Term term = 0;
    enum class Need : uint8_t { kOffsets, kDownload, kTails } need = Need::kTails;
  };
  static constexpr size_t kPasses = 4;
  using RestorerCall = Callback<Restorer&, Callback<Status>>;

  GroupId Former(GroupId group) const { return GroupId(group.value() - restore_.group_shift); }
  GroupId Restored(GroupId former) const { return GroupId(former.value() + restore_.group_shift); }
  const PartitionPoint& PointOf(GroupId group) const;
  void Load(const BackupState& backup);
  static std::vector<Waiting> FindWaiting(ShardReplicas& host, const RestorePoint& point,
                                          const RestoreState& restore);
  void OnWaiting(const std::vector<Waiting>& waiting);
  void WriteOffsets(GroupId group);
  void Download(const Waiting& partition);
  /// `done` on this executor; kNotLeader unless the partition is still led in that term.
  void WithRestorer(GroupId group, raft::Term term, RestorerCall call, Callback<Status> done);

  size_t PassOf(GroupId group) const;
  void BeginPass(size_t pass, const std::vector<Waiting>& partitions);
  void Finish(GroupId group, const std::string& damaged_tail);
  void OnFailed(const Error& error);

  const Context& context_;
  RestoreState restore_;
  PointPtr point_;
  BusyMark polling_;
  std::set<GroupId> busy_;  // with a download or with offsets
  std::set<GroupId> restored_coordinators_;
  size_t last_ready_ = 0;
  std::string problem_;
  int64_t pause_until_us_ = 0;

  std::array<BusyMark, kPasses> passes_;
  std::map<GroupId, raft::Term> replaying_;  // in a pass, or being finished
};

}  // namespace jangada::server::backup
