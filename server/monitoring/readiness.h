// Readiness: whether a node should be sent work, and if not, why: what /readyz and grpc.health.v1
// say. A node becomes ready when two looks in a row find nothing wrong, since a follower that has
// just come back does not know yet how much it lacks; once ready it stays so
// through an election or a short lag, and is not ready at once when it drains, refuses clients or
// its disk hangs. Pure; owned by one executor.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/broker/replica_totals.h"

namespace jangada::server {

/// What one look at the node found.
struct NodeLook {
  bool draining = false;          // it is being stopped
  int64_t disk_stalled_ms = 0;    // see NodeCondition
  bool found_cluster = false;     // and runs a replica of group 0
  bool controller_known = false;  // it knows group 0's leader
  bool registered = false;        // with the controller, since its process began
  bool controller_behind = false;
  ReplicaTally replicas;
  bool awaits_replicas = false;  // the controller is about to give it some that partitions lack
  size_t not_caught_up = 0;      // replicas, by their leaders' answers
  std::string refusal = {};      // why it refuses all clients; empty: it does not
};

/// One sentence each; empty: nothing is wrong.
std::vector<std::string> ReasonsNotReady(const NodeLook& look);

class Readiness {
 public:
  /// A ready node must be found wanting for this long before it says so.
  static constexpr int64_t kPatienceUs = 5'000'000;
  static constexpr int kGoodLooks = 2;

  void Observe(const NodeLook& look, int64_t now_us);

  bool ready() const { return ready_; }
  /// Why it is not ready. Not empty unless ready().
  const std::vector<std::string>& reasons() const { return reasons_; }

 private:
  bool ready_ = false;
  std::vector<std::string> reasons_ = {"The node has just started."};
  int good_looks_ = 0;
  int64_t wanting_since_us_ = -1;  // -1: not wanting
};

/// What /readyz/node says, for an orchestrator that restarts and evicts nodes by it. A node is
/// ready once it has caught up since its start. After that only its own stop, refusal or disk
/// counts, so that an outage of other nodes does not take this one out of service too.
class OwnReadiness {
 public:
  /// A replica that knows no leader for so long waits for other nodes, not for this one.
  static constexpr int64_t kLeaderlessPatienceUs = 30'000'000;

  void Observe(NodeLook look, int64_t now_us);

  bool has_caught_up() const { return good_looks_ >= Readiness::kGoodLooks; }
  /// Why it is not ready. Empty: it is.
  const std::vector<std::string>& reasons() const { return reasons_; }

 private:
  std::vector<std::string> reasons_ = {"The node has just started."};
  int good_looks_ = 0;
  int64_t registered_since_us_ = -1;  // -1: not yet
};

}  // namespace jangada::server
