// HandoverWait: keeps back answers about leaders while a node that stops, or is drained, hands its
// groups over. A Kafka client asks once when it loses that node. Told the node itself as leader, or
// none, it asks again only after up to a second; the true answer is some milliseconds away.
// Owned by group 0's shard, but for Await.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <vector>

#include "base/executor.h"
#include "server/cluster/partition_leaders.h"

namespace jangada::server {

class HandoverWait {
 public:
  /// From a node's word that it drains. Some groups have nobody to take them over, and the answers
  /// of a Kafka connection wait for each other.
  static constexpr int64_t kLongestUs = 200'000;

  /// Both outlive it.
  HandoverWait(Executor& executor, const PartitionLeaders& leaders)
      : executor_(executor), leaders_(leaders) {}

  void OnStatus(const NodeStatus& status);
  /// Any thread. `done` runs at once, unless a handover is under way; then on the executor.
  void Await(Callback<> done);
  /// Nobody waits any longer for the handovers that have begun.
  void Release();

 private:
  void Look();

  Executor& executor_;
  const PartitionLeaders& leaders_;
  std::set<NodeId> draining_;
  std::vector<LeaderHint> leaving_;  // leaderships whose successors may not be known yet
  int64_t until_us_ = 0;
  Executor::TimerId timer_ = 0;
  std::vector<Callback<>> waiting_;
  std::atomic<bool> under_way_ = false;
};

}  // namespace jangada::server
