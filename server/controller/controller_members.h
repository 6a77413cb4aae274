// Who should belong to group 0: every registered node, up to kMaxControllerVoters of them as
// voters. The voters are spread over the racks, and those that have been dead for long are
// replaced. Apart from that voters stay voters, and one is added only to reach an odd number. A
// node that is being removed stays a learner while it holds partitions: it must see what to hand
// over. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

inline constexpr size_t kMaxControllerVoters = 5;

struct ControllerMembers {
  std::vector<NodeId> voters;
  std::vector<NodeId> learners;
};

/// What the controller's leader knows of the nodes.
struct VoterView {
  std::vector<NodeId> voters;  // at present
  std::vector<NodeId> live;    // may fill a vacancy
  std::vector<NodeId> ready =
      {};  // hold the log and are not being stopped: may take a voter's place
  std::vector<NodeId> dead = {};  // see VoterAbsences
  NodeId leader = {};             // keeps its vote, so that no change needs an election
};

ControllerMembers PlaceController(const ClusterMetadata& metadata, const VoterView& view);

/// For how long each voter has been absent, while this node has led.
class VoterAbsences {
 public:
  /// Longer than a restart takes, which is to change nothing.
  static constexpr int64_t kDeadAfterUs = 60'000'000;

  /// `absent`: the voters that cannot vote now. Answers those that have been so for kDeadAfterUs.
  std::vector<NodeId> Update(const std::vector<NodeId>& absent, int64_t now_us);
  void Clear() { since_us_.clear(); }

 private:
  std::map<NodeId, int64_t> since_us_;
};

}  // namespace jangada::server
