#include "server/node/peers/peer_directory.h"

#include <algorithm>
#include <variant>

#include "server/controller/records.h"

namespace jangada::server {

PeerDirectory::PeerDirectory(const std::vector<SeedNode>& configured) {
  for (const SeedNode& seed_node : configured) configured_[seed_node.node] = seed_node.peer;
}

bool PeerDirectory::OnHeard(NodeId node, const Endpoint& address) {
  if (address.port == 0) return false;
  Endpoint& known = heard_[node];
  if (known == address) return false;
  known = address;
  return true;
}

bool PeerDirectory::OnLogged(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kCommand) return false;
  const Result<record::Command> command = record::DecodeCommand(entry.payload.view());
  if (!command.ok()) return false;  // whoever applies it says so
  if (const auto* registration = std::get_if<record::RegisterNode>(&command->body)) {
    if (registration->node.peer.port == 0) return false;
    logged_[registration->node.id] = registration->node.peer;
    return true;
  }
  if (std::holds_alternative<record::RestoreCluster>(command->body)) {
    logged_.clear();  // the original cluster may run there
    return true;
  }
  const auto* seed_disks = std::get_if<record::FoundCluster>(&command->body);
  if (seed_disks == nullptr) return false;
  for (const SeedDisk& seed_node : seed_disks->seed_nodes) logged_[seed_node.node] = seed_node.peer;
  return true;
}

void PeerDirectory::OnMetadata(const ClusterMetadata& metadata, bool current) {
  registered_.clear();
  members_.clear();
  for (const auto& [id, node] : metadata.nodes) {
    members_.insert(id);
    if (node.peer.port != 0) registered_[id] = node.peer;
  }
  // Before the seed nodes are in it, it is current too, for whoever leads.
  if (!current || members_.empty()) return;
  knows_all_ = true;
  for (Book* book : {&heard_, &logged_}) {
    std::erase_if(*book, [this](const auto& entry) { return !members_.contains(entry.first); });
  }
}

PeerAddresses PeerDirectory::Addresses() const {
  PeerAddresses all;
  // The surest first.
  for (const Book* book : {&heard_, &registered_, &logged_, &configured_}) {
    for (const auto& [node, address] : *book) {
      // Whoever was let in since is a member of which the metadata does not know yet.
      if (knows_all_ && book != &heard_ && !members_.contains(node)) continue;
      std::vector<Endpoint>& addresses = all[node];
      if (std::find(addresses.begin(), addresses.end(), address) == addresses.end()) {
        addresses.push_back(address);
      }
    }
  }
  return all;
}

}  // namespace jangada::server
