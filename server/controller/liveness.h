// Liveness: which nodes were heard from lately, and since when without a gap. A node that is heard
// but keeps saying that it does not hear this one is not live either. Fed with NodeStatus arrivals
// and the executor's clock; decides nothing that could harm if it is wrong (placement and patience
// only, never votes). Owned by one executor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "server/replication/transport.h"

namespace jangada::server {

class Liveness {
 public:
  /// Three of the full statuses that nodes send each second.
  static constexpr int64_t kWindowUs = 3'000'000;

  explicit Liveness(NodeId self) : self_(self) {}

  void OnStatus(const NodeStatus& status, int64_t now_us);
  /// The machine of `node` says that nobody listens there: it is dead until it is heard from again.
  void OnRefused(NodeId node);

  /// This node itself is always live.
  bool IsLive(NodeId node, int64_t now_us) const;
  /// Its statuses arrive, whether or not it hears this node.
  bool IsHeard(NodeId node, int64_t now_us) const;
  /// When it last sent a status that did not call this node unheard; nullopt: never.
  std::optional<int64_t> LastContactUs(NodeId node) const;
  /// It was live at some time since this node started.
  bool WasHeard(NodeId node) const { return node == self_ || contact_us_.contains(node); }
  /// Live, and with a disk that does not hang: a majority may count on it.
  bool CanVote(NodeId node, int64_t now_us) const;
  /// Live, and not being stopped: fit to get a leadership or a replica.
  bool IsFit(NodeId node, int64_t now_us) const;
  /// Fit, and with a disk that works and has room for produced records: fit to lead.
  bool MayLead(NodeId node, int64_t now_us) const;
  /// It has said so. It should then lead only what no other node can.
  bool HasBadLink(NodeId node) const;
  /// Whether it has said that it has a bucket. nullopt: it is not heard.
  std::optional<bool> HasBucket(NodeId node) const;
  /// How long it has been live without a gap; 0 if it is not live.
  int64_t LiveForUs(NodeId node, int64_t now_us) const;
  /// How long it has been live without a gap and told that it knows the feature level; 0: it does
  /// not.
  int64_t KnowsLevelForUs(NodeId node, uint32_t level, int64_t now_us) const;
  /// Sorted, this node included.
  std::vector<NodeId> LiveNodes(int64_t now_us) const;
  /// Every node that was ever heard from (and whose machine did not refuse since), with what it
  /// told last, but for its date, which goes on.
  std::map<NodeId, NodeView> Nodes(int64_t now_us) const;

 private:
  struct Sign {
    int64_t first_us = 0;  // of an unbroken row of signs
    int64_t last_us = 0;
    int64_t level_us = 0;     // since when it tells the feature level that it told last
    NodeCondition condition;  // as it told last
  };

  NodeId self_;
  std::map<NodeId, Sign> signs_;
  std::map<NodeId, std::optional<int64_t>> contact_us_;  // of each node that was ever heard
};

}  // namespace jangada::server
