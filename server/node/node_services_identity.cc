// The part of NodeServices that says who this node is: to the controller, to its peers, and when
// another cluster takes it for a member.
#include <memory>
#include <utility>

#include "server/cluster/feature_level.h"
#include "server/node/identity/node_use.h"
#include "server/node/node_services.h"

namespace jangada::server {
namespace {

Endpoint Advertised(const Config::Listener& listener) {
  return listener.advertised.value_or(listener.listen);
}

}  // namespace

NodeInfo NodeServices::Self() const {
  NodeInfo self;
  self.id = config_.self();
  self.disk_id = identity_.Get().disk_id;
  self.rack = config_.node.rack;
  self.peer = Advertised(config_.peer);
  self.grpc = Advertised(config_.grpc);
  self.kafka = Advertised(config_.kafka);
  for (const Config::NamedListener& listener : config_.kafka.listeners) {
    self.kafka_listeners[listener.name] = Advertised(listener);
  }
  self.http = Advertised(config_.http);
  return self;
}

PeerIdentity NodeServices::IdentityForPeers() const {
  const NodeIdentity known = identity_.Get();
  PeerIdentity self{.protocol_version = FeaturesOf(metadata_.Get()->feature_level).peer_protocol,
                    .cluster_id = known.cluster_id,
                    .node = known.node,
                    .disk_id = known.disk_id,
                    .address = Advertised(config_.peer),
                    .feature_level = kNewestFeatureLevel};
  if (rollback_guard_ != nullptr) self.generations_seen = rollback_guard_->seen();
  const ClusterMetadataPtr metadata = metadata_.Get();
  for (const auto& [id, node] : metadata->nodes) {
    if (node.peer.port != 0) self.registered_addresses[id] = node.peer;
  }
  return self;
}

void NodeServices::AssembleSecondClusterGuard(const SavedNote& note) {
  const auto find_use = [this](Callback<NodeUse> done) {
    if (identity_.IsRestoring()) return done(NodeUse::kUsed);
    FindNodeUse(*metadata_.Get(), *replicas_, std::move(done));
  };
  // The file outlives data that an operator sets aside, but the claim was about that data.
  SavedNote claim = note;
  if (identity_.Get().IsEmpty() && !std::exchange(claim.loaded, {}).empty()) claim.save("");
  second_cluster_ = std::make_unique<SecondClusterGuard>(
      SecondClusterGuard::Context{.executor = controller_shard(),
                                  .allows_second_cluster = config_.cluster.allow_second_cluster,
                                  .note = std::move(claim),
                                  .find_use = find_use});
}

void NodeServices::OnClaim(const PeerIdentity& caller) {
  second_cluster_->OnClaim(caller, identity_.Get().cluster_id);
}

}  // namespace jangada::server
