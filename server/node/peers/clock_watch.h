// ClockWatch: compares this node's clock with those that the others tell, once a second. It tells
// the node's ClusterClock what most take for the date, and the log whose clock is off. Owned by the
// controller's executor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "base/executor.h"
#include "base/ids.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/node_status.h"

namespace jangada::server {

/// By how much each clock that is known is ahead of this node's own, which is among them with 0.
using ClocksAhead = std::map<NodeId, int64_t>;

/// By how much the date of most of `nodes` nodes is ahead, which are within ClusterClock::kFarMs of
/// it; nullopt: too few are known, or agree.
std::optional<int64_t> MostAhead(const ClocksAhead& clocks, size_t nodes);

class ClockWatch {
 public:
  ClockWatch(NodeId self, const Executor& executor, ClusterClock& date)
      : self_(self), executor_(executor), date_(date) {}

  /// `nodes`: what they told, with their dates as of now, this node among them; fills in how far
  /// each clock is ahead. `cluster_size`: how many nodes the cluster has, live or not; 0: that is
  /// not known yet.
  void Look(std::map<NodeId, NodeView>* nodes, size_t cluster_size);

 private:
  /// Once for each clock that is found to be off, and once when it is right again.
  void Log(NodeId node, int64_t ahead_ms);

  const NodeId self_;
  const Executor& executor_;
  ClusterClock& date_;
  std::set<NodeId> off_;  // as the log was told
};

}  // namespace jangada::server
