// FaultInjector: carries out a schedule, one fault at a time, and reports each on stderr. After a
// fault the cluster recovers fully and is then left in peace for a while, and now and then for
// longer than a session or a transaction's time-out. On the supervisor's thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/result.h"
#include "client/cli/dev/cluster.h"
#include "client/cli/dev/fault_schedule.h"
#include "client/cli/dev/network.h"

namespace jangada::client::dev {

class FaultInjector {
 public:
  FaultInjector(Cluster& cluster, Network& network, FaultSchedule schedule)
      : cluster_(cluster), network_(network), schedule_(std::move(schedule)) {}

  /// Returns only with an error of the cluster's, at the latest when the run is over.
  Status Run(int64_t calm_ms);

  /// "2 faults with --seed 7: 2 kill, 0 cut"
  std::string Summary() const;

 private:
  Status RestIfDue(int64_t calm_ms);
  Status Inject(const Fault& fault);
  Status Kill(const std::vector<int32_t>& ids);
  Status RestartEach();
  Status Cut();
  Status AwaitRecovery();
  void Report(FaultKind kind, const std::string& what);
  void Print(const std::string& text) const;

  Cluster& cluster_;
  Network& network_;
  FaultSchedule schedule_;
  ClusterState state_;          // when it was last healthy
  int64_t fault_began_ms_ = 0;  // since 1970
  int64_t rested_at_us_ = 0;
  std::map<FaultKind, int64_t> counts_;
};

}  // namespace jangada::client::dev
