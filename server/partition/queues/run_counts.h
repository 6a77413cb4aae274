// RunCounts: charges the runs of one partition's queues to their owners, in the partition's budget
// and in the node's. On the partition's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "server/partition/partition_core.h"
#include "server/partition/queues/run_budget.h"

namespace jangada::server::queues {

class RunCounts {
 public:
  static constexpr size_t kMaxRunsOfPartition = 200'000;

  explicit RunCounts(const PartitionCore& core) : core_(core) {}
  ~RunCounts();
  RunCounts(const RunCounts&) = delete;
  RunCounts& operator=(const RunCounts&) = delete;

  /// The applied state has changed, or the metadata that names the owners.
  void Update();
  /// Of the unfinished runs.
  const RunBudget& partition_budget() const { return partition_budget_; }

 private:
  struct Count {
    std::string owner = {};
    size_t unfinished = 0;
    size_t all = 0;
  };

  void Set(Count& count, const std::string& owner, size_t unfinished, size_t all);

  const PartitionCore& core_;
  RunBudget partition_budget_{kMaxRunsOfPartition};
  std::map<uint64_t, Count> counts_;  // by the queues' ids
};

}  // namespace jangada::server::queues
