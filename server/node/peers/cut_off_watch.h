// CutOffWatch: decides whether this node is cut off, so that its clients had better wait at another
// one: it has had no contact with a majority of the controller's voters for some seconds, or its
// disk hangs while another node's works. Only errors and waits follow from it, so a wrong verdict
// costs a client one reconnection. Owned by group 0's shard.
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
  /// Looks come every second. After a longer gap than this, the node itself was paused, and has yet
  /// to read what the others have sent.
  static constexpr int64_t kOwnPauseUs = 3'000'000;

  CutOffWatch(NodeId self, int64_t now_us)
      : self_(self), listens_since_us_(now_us), looked_us_(now_us) {}

  /// The error that sends a client on, or OK. Logs when that changes. `voters`: those of the
  /// controller. `nodes`: as Broker::Nodes.
  Status Look(const std::vector<NodeId>& voters, const Liveness& liveness,
              const std::map<NodeId, NodeView>& nodes, int64_t now_us);

 private:
  bool LacksMajority(const std::vector<NodeId>& voters, const Liveness& liveness,
                     int64_t now_us) const;
  bool HangsAlone(const std::map<NodeId, NodeView>& nodes) const;

  const NodeId self_;
  int64_t listens_since_us_;  // its start, or the end of its last pause
  int64_t looked_us_;
  bool is_cut_off_ = false;
};

}  // namespace jangada::server
