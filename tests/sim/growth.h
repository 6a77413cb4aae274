// Growth: what an operator does to a cluster that was not bootstrapped by the nodes that it is to
// have: admits the others one by one, gives partitions more replicas, and, where the first nodes
// are replaced, takes them out when all others are there. Asks the product's own admin calls and
// goes by their answers, as docs/operate/operating.md says. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/random.h"
#include "server/broker/broker.h"
#include "tests/sim/cluster.h"
#include "tests/sim/swarm.h"

namespace jangada::sim {

class Growth {
 public:
  Growth(Cluster& cluster, const Swarm& swarm);

  void Begin();
  bool IsUnderWay() const { return step_ != Step::kDone; }
  /// What is not done yet; empty: all is.
  std::string Describe() const;
  /// All nodes have just lost their power.
  void CountPowerLoss() const;

 private:
  enum class Step : uint8_t { kAdmit, kAwaitMember, kSpread, kRemove, kAwaitRemoved, kDone };

  void BeginGroups();
  void Look();
  void TakeStep();
  void AwaitMember(const server::ClusterMetadata& metadata);
  void Spread(const server::ClusterMetadata& metadata);
  void NoteShards(const server::ClusterMetadata& metadata);
  void AwaitRemoved(const server::ClusterMetadata& metadata);
  void Ask(std::function<void(server::Broker&, Callback<Status>)> ask, ErrorCode done_before,
           std::function<void()> done);
  size_t WantedReplicas(const server::TopicInfo& topic) const;

  Cluster& cluster_;
  const Swarm& swarm_;
  Random random_;
  Step step_ = Step::kDone;
  bool asking_ = false;
  int admitted_;                              // nodes 1 to this are there, or were
  int removed_ = 0;                           // nodes 1 to this are gone again
  std::map<GroupId, size_t> shard_replicas_;  // the most that each was seen with
};

/// Those that were taken off their nodes, and are still members of their groups.
int64_t LeavingReplicas(const server::ClusterMetadata& metadata);

}  // namespace jangada::sim
