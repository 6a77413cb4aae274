// GroupFollower: one thread that copies the positions of the source's groups. It reads them, then
// the ends of all partitions, and writes them here only once the copies have reached those ends. So
// no input counts as done whose output is still missing here.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/mirror/copy_lane.h"
#include "client/mirror/notices.h"
#include "client/mirror/position_writer.h"

namespace jangada::client::mirror {

class GroupFollower {
 public:
  /// `notices` outlives it.
  GroupFollower(const MirrorParts& parts, NamePattern topics, NamePattern groups, Notices* notices)
      : parts_(parts), topics_(std::move(topics)), groups_(std::move(groups)), notices_(*notices) {}

 private:
  struct Followed {
    PositionWriter writer;
    int64_t renew_at_us = 0;
  };

  void Run();
  Status FollowOnce();
  Result<std::vector<SourcePlace>> ReadEnds();
  /// False: a stop was requested.
  bool AwaitEnds(const std::vector<SourcePlace>& ends);
  Status Write(SourceGroup& group, Followed& followed) const;

  const MirrorParts parts_;
  const NamePattern topics_;
  const NamePattern groups_;
  Notices& notices_;
  Source source_{parts_.source, parts_.stop.requested()};
  std::map<std::string, Followed> followed_;
  std::jthread thread_{[this] { Run(); }};  // last; it ends once a stop is requested
};

}  // namespace jangada::client::mirror
