// GroupLagWatch: how far the groups that this node coordinates are behind, and which of them do not
// get on, for whoever watches the node. A round measures the groups together, so a partition that
// does not answer is waited for once. What a round could not learn in time is reported as unknown,
// never as its former value. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "jangada/v1/status.pb.h"
#include "server/grpc/grpc_stats.h"

namespace jangada::server::grpc_api {

struct ServiceContext;

/// So many groups are reported by name, those with members first. Further groups with members count
/// only in a sum, and of the rest nothing is told.
inline constexpr size_t kMaxWatchedGroups = 1'000;

struct WatchedGroups {
  std::vector<GroupLagStats> lags;  // by name
  GroupLagSum unnamed = {};
  std::vector<v1::NodeReport::GroupStall> stalls;
  std::vector<int32_t> measured_partitions = {};  // of __consumer_offsets
  bool more_groups = false;                       // some groups of those partitions are left out
  bool is_withdrawn = false;                      // the rest is empty, since a round is overdue
};

struct LagWatchLimits {
  /// A round begins no question after so long.
  int64_t round_us = 10'000'000;
  /// Its results are withdrawn if the next round, once due, has not ended within this time. A
  /// question to this node's own shards cannot be cancelled.
  int64_t overdue_us = 20'000'000;
  /// Bounds the memory: with so many offsets read, their groups are measured before more are read.
  size_t offsets_at_once = 100'000;
};

class GroupLagWatch {
 public:
  /// `shared` outlives it. Looks every so many microseconds, and for the first time after as many.
  GroupLagWatch(ServiceContext& shared, int64_t every_us, const LagWatchLimits& limits = {});
  /// Calls off what is under way, and waits for it.
  ~GroupLagWatch();
  GroupLagWatch(const GroupLagWatch&) = delete;
  GroupLagWatch& operator=(const GroupLagWatch&) = delete;

  /// As of the last round; nothing while the next one is overdue.
  WatchedGroups groups() const;

 private:
  class Rounds;
  const std::shared_ptr<Rounds> rounds_;
};

}  // namespace jangada::server::grpc_api
