// HandoverWait: keeps back answers about leaders while the true answer is some milliseconds away.
// - A node that stops, or is drained, hands its groups over. A Kafka client asks once when it loses
//   that node. Told the node itself as leader, or none, it asks again only after up to a second.
// - New groups get their first leaders. In Kafka a new partition has a leader from the start, and
//   kafka-go fails a write if it is told of none.
// Owned by group 0's shard, but for Await.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <vector>

#include "base/executor.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/partition_leaders.h"

namespace jangada::server {

class HandoverWait {
 public:
  /// From a node's word that it drains, or from the first question after a group was created. Some
  /// groups have nobody to lead them, and the answers of a Kafka connection wait for each other.
  static constexpr int64_t kLongestUs = 200'000;

  /// Both outlive it.
  HandoverWait(Executor& executor, const PartitionLeaders& leaders)
      : executor_(executor), leaders_(leaders) {}

  void OnStatus(const NodeStatus& status);
  /// Any thread. `done` runs at once, unless a handover is under way or `metadata` has new groups;
  /// then on the executor.
  void Await(ClusterMetadataPtr metadata, Callback<> done);
  /// The node stops: nobody waits any longer for the handovers that have begun, or for new groups.
  void Release();

 private:
  void AddNewGroups(const ClusterMetadata& metadata);
  void Begin();
  void Look();
  void End();

  Executor& executor_;
  const PartitionLeaders& leaders_;
  std::set<NodeId> draining_;
  /// Leaderships whose successors may not be known yet. That of a new group has no leader.
  std::vector<LeaderHint> leaving_;
  int64_t until_us_ = 0;
  Executor::TimerId timer_ = 0;
  std::vector<Callback<>> waiting_;
  std::atomic<bool> under_way_ = false;
  std::atomic<uint64_t> first_new_group_ = 1;  // those before it were waited for
};

}  // namespace jangada::server
