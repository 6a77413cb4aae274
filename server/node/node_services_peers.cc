// The part of NodeServices that follows the other nodes' statuses: who lives, and whether this node
// is cut off from them.
#include <utility>

#include "server/node/node_services.h"

namespace jangada::server {

void NodeServices::OnPeerStatus(const NodeStatus& status) {
  // Kafka's Metadata names only live leaders, so a node that starts must not wait for its round.
  const int64_t now_us = controller_shard().NowUs();
  if (controller_services_->liveness().IsLive(status.from, now_us) &&
      !broker_->IsLive(status.from)) {
    LookAtNodes();
  }
  broker_->handovers().OnStatus(status);
  if (rollback_guard_ == nullptr || !rollback_guard_->Learn(status.from, status.generation)) return;
  network_->SetIdentity(IdentityForPeers());
}

void NodeServices::LookAtNodes() {
  const int64_t now_us = controller_shard().NowUs();
  if (!controller_services_) {  // a node that has not found its cluster hears no statuses
    return broker_->SetCutOff(
        cut_off_->Look(ControllerVoters(), Liveness(config_.self()), {}, now_us));
  }
  const Liveness& liveness = controller_services_->liveness();
  std::map<NodeId, NodeView> nodes = liveness.Nodes(now_us);
  nodes[config_.self()] = {.live = true, .condition = publisher_->Condition()};
  // Old metadata may know too few nodes.
  clocks_->Look(
      &nodes, controller_services_->controller().is_current() ? metadata_.Get()->nodes.size() : 0);
  broker_->SetCutOff(cut_off_->Look(ControllerVoters(), liveness, nodes, now_us));
  broker_->SetNodes(std::move(nodes),
                    controller_services_->replica().status().membership.membership.voters);
}

/// By the controller's log: after a crash the metadata may be empty until that has a leader. Nodes
/// that are being removed do not count, since they are often gone for good.
std::vector<NodeId> NodeServices::ControllerVoters() const {
  std::vector<NodeId> voters;
  if (controller_services_) {
    voters = controller_services_->replica().status().membership.membership.voters;
  }
  if (voters.empty()) {
    for (const SeedNode& seed : config_.cluster.seed_nodes) voters.push_back(seed.node);
  }
  const ClusterMetadataPtr metadata = metadata_.Get();
  std::erase_if(voters, [&metadata](NodeId id) {
    const NodeInfo* node = metadata->FindNode(id);
    return node != nullptr && node->removing;
  });
  return voters;
}

std::vector<NodeId> NodeServices::UnheardNodes() const {
  std::vector<NodeId> unheard;
  if (!controller_services_) return unheard;
  const int64_t now_us = replicas_->controller_host().shard().NowUs();
  const ClusterMetadataPtr metadata = metadata_.Get();
  for (const auto& [id, node] : metadata->nodes) {
    if (!controller_services_->liveness().IsHeard(id, now_us)) unheard.push_back(id);
  }
  return unheard;
}

/// Nobody takes back what a node told before it fell silent, unless another one is elected.
bool NodeServices::HasReadyLeader(GroupId group) const {
  const auto hint = leaders_.Find(group);
  const int64_t now_us = replicas_->controller_host().shard().NowUs();
  return hint && controller_services_->liveness().IsLive(hint->leader, now_us);
}

Status NodeServices::CheckMayAwaitController() const {
  return HasReadyLeader(kControllerGroup) ? Status() : broker_->CheckNotCutOff();
}

}  // namespace jangada::server
