// GroupLagWatch: how far the groups that this node coordinates are behind, and which of them do not
// get on, for whoever watches the node: looked at from time to time, one group after the other, so
// that it never is much work at once. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "jangada/v1/status.pb.h"
#include "server/grpc/grpc_stats.h"

namespace jangada::server::grpc_api {

struct ServiceContext;

/// Groups that are looked at in one round, those with members first; of the rest nothing is told.
inline constexpr size_t kMaxWatchedGroups = 1'000;

struct WatchedGroups {
  std::vector<GroupLagStats> lags;  // by name
  std::vector<v1::NodeReport::GroupStall> stalls;
  std::vector<int32_t> measured_partitions = {};  // of __consumer_offsets
  bool more_groups = false;                       // some groups of those partitions are left out
};

class GroupLagWatch {
 public:
  /// `API` outlives it. Looks every so many microseconds, and for the first time after as many.
  GroupLagWatch(ServiceContext& shared, int64_t every_us);
  /// Calls off what is under way, and waits for it.
  ~GroupLagWatch();
  GroupLagWatch(const GroupLagWatch&) = delete;
  GroupLagWatch& operator=(const GroupLagWatch&) = delete;

  /// As of the last round.
  WatchedGroups groups() const;

 private:
  class Rounds;
  const std::shared_ptr<Rounds> rounds_;
};

}  // namespace jangada::server::grpc_api
