// PeerDirectory: where the other nodes of the cluster may listen, from everything that gives this
// node a reason to believe so: what they say when they connect, the controller's log, applied or
// not, and the configuration. Only some of it may be true after a power loss, a replacement of the
// first nodes or a change of all addresses; whom an address belongs to is checked when it answers.
// Owned by the controller's executor.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "raft/types.h"
#include "server/cluster/cluster_metadata.h"
#include "server/replication/transport.h"

namespace jangada::server {

class PeerDirectory {
 public:
  explicit PeerDirectory(const std::vector<SeedNode>& configured);

  /// A node of this cluster said so of itself. True: that is news.
  bool OnHeard(NodeId node, const Endpoint& address);
  /// An entry of the controller's log that may never be committed. True: it changes addresses.
  bool OnLogged(const raft::Entry& entry);
  /// `current`: the metadata holds all that was decided. From then on only its nodes are peers.
  void OnMetadata(const ClusterMetadata& metadata, bool current);

  PeerAddresses Addresses() const;

 private:
  using Book = std::map<NodeId, Endpoint>;

  Book configured_;
  Book heard_;
  Book logged_;
  Book registered_;  // in the metadata
  bool knows_all_ = false;
  std::set<NodeId> members_;  // of the metadata
};

}  // namespace jangada::server
