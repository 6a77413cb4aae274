// GroupFollower: one thread that copies the positions of the source's groups. It reads them, then
// the ends of all partitions, and writes them here only once the copies have reached those ends. So
// no input counts as done whose output is still missing here. That wait has no limit, so a
// reading counts only in the topics that were mirrors of the source all the while.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/mirror/copy_lane.h"
#include "client/mirror/group_copy.h"

namespace jangada::client::mirror {

class GroupFollower {
 public:
  /// `wants_all`: the operator has not chosen the groups.
  GroupFollower(const MirrorParts& parts, bool wants_all) : parts_(parts), wants_all_(wants_all) {}

  /// Adds the groups that do not follow the source. Any thread.
  void AddOmissions(Omissions& omissions) const;
  /// Whether the first round has ended or met a delay. Any thread.
  bool HasResult() const;

 private:
  /// Why the present round has not ended, or why the last one has failed.
  struct Delay {
    std::string reason;
    std::string topic = {};  // that the reason names
    std::string group = {};
  };

  /// By topic: the id and the generation of a mirror, which change with its owner.
  using Generations = std::map<std::string, std::pair<std::string, uint64_t>>;

  void Run();
  Status FollowOnce();
  /// Of the topics that are mirrors of those in `cluster` now.
  Result<Generations> ReadGenerations(const SourceCluster& cluster) const;
  /// Reads the source's ends, and returns them once the copies have reached them.
  Result<std::vector<SourcePlace>> AwaitEnds();
  /// Fills in the ends that are not known, and removes those of deleted topics. It fails if a
  /// partition has lost records, because the copy might then never reach its end.
  Status UpdateEnds(const SourceCluster& now, std::vector<SourcePlace>& ends);
  /// `read_us`: when the reading of the groups began. `may_write`: see GroupCopy.
  void Write(SourceGroups read, const Ends& ends, int64_t read_us,
             const std::function<Status()>& may_write);
  void NoteDelay(Delay delay);

  const MirrorParts parts_;
  const bool wants_all_;
  Source source_{parts_.source, parts_.stop.requested()};
  std::map<std::string, GroupCopy> copies_;
  int64_t renew_at_us_ = 0;
  bool sees_all_ = true;

  mutable std::mutex mutex_;
  int64_t copied_us_ = SteadyUs();  // the `read_us` of the last whole round, or the start
  bool has_result_ = false;
  Delay delay_;
  std::vector<Omission> omissions_;

  std::jthread thread_{[this] { Run(); }};  // last; it ends once a stop is requested
};

}  // namespace jangada::client::mirror
