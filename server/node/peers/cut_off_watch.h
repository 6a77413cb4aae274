// CutOffWatch: decides whether this node is cut off, so that its clients had better wait at another
// one: it has had no contact with a majority of the nodes for some seconds, or its disk hangs while
// another node's works. Only errors and waits follow from it, so a wrong verdict costs a client one
// reconnection. Owned by group 0's shard.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "server/cluster/node_status.h"
#include "server/controller/liveness.h"

namespace jangada::server {

class CutOffWatch {
 public:
  /// Longer than an election, and than the restart of a node.
  static constexpr int64_t kPatienceUs = 5'000'000;

  CutOffWatch(NodeId self, int64_t now_us) : self_(self), started_us_(now_us) {}

  /// The error that sends a client on, or OK. Logs when that changes. `members`: the nodes of the
  /// cluster. `nodes`: as Broker::Nodes.
  Status Look(const std::vector<NodeId>& members, const Liveness& liveness,
              const std::map<NodeId, NodeView>& nodes, int64_t now_us);

 private:
  bool LacksMajority(const std::vector<NodeId>& members, const Liveness& liveness,
                     int64_t now_us) const;
  bool HangsAlone(const std::map<NodeId, NodeView>& nodes) const;

  const NodeId self_;
  const int64_t started_us_;
  bool is_cut_off_ = false;
};

}  // namespace jangada::server
