#include "server/controller/bootstrap.h"

#include <algorithm>
#include <utility>

#include "base/troubles.h"
#include "server/cluster/fields.h"
#include "server/controller/lost_disk.h"
#include "server/controller/nodes.h"

namespace jangada::server {
namespace {

using server::Name;

constexpr troubles::Trouble kOlderVersionRefused{
    .kind = "older_version_refused",
    .what = "refused a node whose version is too old",
    .impact = "the two cannot replicate to each other",
    .next = "upgrade that node; from 0.5.0 or earlier, stop all nodes and upgrade them together"};

std::string Name(const SeedNode& seed_node) {
  return Name(seed_node.node) + " at " + seed_node.peer.ToString();
}

const SeedDisk* Find(const std::vector<SeedDisk>& seed_nodes, NodeId node) {
  for (const SeedDisk& seed_node : seed_nodes) {
    if (seed_node.node == node) return &seed_node;
  }
  return nullptr;
}

std::string HowToReplaceDisk(NodeId node) {
  const std::string number = std::to_string(node.value());
  return "run `jangada node remove " + number + "`, then `jangada node add " + number +
         "`, then start it again";
}

BootstrapRefuse Denied(std::string sentence) {
  return {{ErrorCode::kPermissionDenied, std::move(sentence)}};
}

/// A seed node that is slower than the others takes over what they have decided.
BootstrapStart StartLike(const ProbeAnswer& answer) {
  const uint32_t level = answer.feature_level.empty() ? 0 : answer.feature_level.front();
  return {answer.seed_disks, answer.cluster_id,
          std::clamp(level, kFloorFeatureLevel, kNewestFeatureLevel)};
}

}  // namespace

std::string EncodeBootstrap(const std::vector<SeedDisk>& seed_nodes) {
  return seed_nodes.empty() ? std::string() : fields::Encode(seed_nodes).ToString();
}

Result<std::vector<SeedDisk>> DecodeBootstrap(std::string_view bytes) {
  if (bytes.empty()) return std::vector<SeedDisk>();
  return fields::Decode<std::vector<SeedDisk>>(bytes);
}

Bytes EncodeProbeQuestion(const ProbeQuestion& question) { return fields::Encode(question); }
Result<ProbeQuestion> DecodeProbeQuestion(std::string_view bytes) {
  return fields::Decode<ProbeQuestion>(bytes);
}
Bytes EncodeProbeAnswer(const ProbeAnswer& answer) { return fields::Encode(answer); }
Result<ProbeAnswer> DecodeProbeAnswer(std::string_view bytes) {
  return fields::Decode<ProbeAnswer>(bytes);
}

ProbeAnswer AnswerProbe(const NodeIdentity& self, const std::vector<SeedNode>& seed_nodes,
                        const ClusterMetadata* metadata, const ProbeQuestion& question) {
  ProbeAnswer answer;
  answer.node = self.node;
  answer.disk_id = self.disk_id;
  answer.seed_nodes = seed_nodes;
  answer.seed_disks = self.seed_disks;
  answer.cluster_id = self.cluster_id;
  if (self.feature_level > kFloorFeatureLevel) answer.feature_level = {self.feature_level};
  if (metadata == nullptr || metadata->cluster_id.IsZero()) return answer;
  answer.cluster_id = metadata->cluster_id;
  answer.seed_disks = metadata->seed_nodes;
  answer.metadata_version = metadata->version;
  answer.seed_nodes.clear();
  for (const auto& [id, node] : metadata->nodes) {
    if (node.peer.port != 0) answer.seed_nodes.push_back({id, node.peer});
  }
  const NodeInfo* asker = metadata->FindNode(question.node);
  if (asker == nullptr) {
    answer.standing = Standing::kUnknown;
  } else if (asker->removing) {
    answer.standing = Standing::kRemoving;
  } else if (asker->disk_id.IsZero()) {
    answer.standing = Standing::kAdmitted;
  } else {
    answer.standing =
        asker->disk_id == question.disk_id ? Standing::kSameDisk : Standing::kOtherDisk;
  }
  return answer;
}

Bootstrap::Bootstrap(NodeIdentity self, std::vector<SeedNode> seed_nodes, AdmissionPolicy policy)
    : self_(std::move(self)), seed_nodes_(std::move(seed_nodes)), policy_(policy) {
  CHECK(self_.IsEmpty());
}

std::vector<SeedNode> Bootstrap::Peers() const {
  std::vector<SeedNode> peers = seed_nodes_;
  std::erase_if(peers, [this](const SeedNode& seed_node) { return seed_node.node == self_.node; });
  return peers;
}

ProbeQuestion Bootstrap::Question() const { return {self_.node, self_.disk_id, seed_nodes_}; }

BootstrapDecision Bootstrap::DecideRound(const std::map<NodeId, ProbeAnswer>& answers) {
  BootstrapDecision decision = Decide(answers);
  const auto* refusal = std::get_if<BootstrapRefuse>(&decision);
  if (refusal == nullptr) {
    refusals_ = 0;
  } else if (!MayEnd()) {
    const std::string& why = refusal->error.message;
    const size_t advice = why.rfind("start it again");
    return BootstrapWait{advice == std::string::npos
                             ? why
                             : why.substr(0, advice) + "it joins by itself; leave it running"};
  } else if (++refusals_ < kRefusalRounds) {
    return BootstrapWait{refusal->error.message};
  }
  return decision;
}

BootstrapDecision Bootstrap::Decide(const std::map<NodeId, ProbeAnswer>& answers) const {
  for (const auto& [node, answer] : answers) {
    if (answer.node != node) {
      return Denied("cluster.seed_nodes says " + Name(node) + ", but the process there is " +
                    Name(answer.node) + ": correct the list");
    }
  }
  const auto has_cluster = [](const auto& entry) { return !entry.second.cluster_id.IsZero(); };
  const bool cluster_exists = std::any_of(answers.begin(), answers.end(), has_cluster);
  const auto knows_all = [](const auto& entry) { return entry.second.metadata_version > 0; };
  if (std::none_of(answers.begin(), answers.end(), knows_all)) {
    if (const ProbeAnswer* with_this_disk = BootstrappedWithThisDisk(answers)) {
      return StartLike(*with_this_disk);
    }
  }
  return cluster_exists ? DecideToJoin(answers) : DecideToBootstrap(answers);
}

/// Whoever bootstraps has fixed the disks that vote in group 0. If this one is among them, the
/// others may have no majority without it: it must not wait for them. It has voted for nobody yet,
/// or it would know that it bootstraps.
const ProbeAnswer* Bootstrap::BootstrappedWithThisDisk(
    const std::map<NodeId, ProbeAnswer>& answers) const {
  const ProbeAnswer* found = nullptr;
  for (const auto& [node, answer] : answers) {
    if (answer.seed_disks.empty()) continue;
    const SeedDisk* self = Find(answer.seed_disks, self_.node);
    if (self == nullptr || self->disk_id != self_.disk_id) return nullptr;
    if (found != nullptr && found->seed_disks != answer.seed_disks) return nullptr;
    if (found == nullptr || !answer.cluster_id.IsZero()) found = &answer;
  }
  return found;
}

/// Nobody who answered belongs to a cluster. Only if *everybody* answered is there none: whoever is
/// silent may hold the cluster that this node lost.
BootstrapDecision Bootstrap::DecideToBootstrap(const std::map<NodeId, ProbeAnswer>& answers) const {
  if (std::ranges::find(seed_nodes_, self_.node, &SeedNode::node) == seed_nodes_.end()) {
    return BootstrapWait{
        answers.empty()
            ? "no node in cluster.seed_nodes answers: start one, or name a node that is up"
            : "no node in cluster.seed_nodes that answers belongs to a cluster yet, and this node "
              "is not in that list"};
  }
  if (!policy_.founds_cluster) {
    return BootstrapWait{
        "data_dir is empty, but cluster.founded says that this node has a cluster. If its disk is "
        "not mounted, mount it and restart the node. If the disk is lost, run `jangada node "
        "remove " +
        std::to_string(self_.node.value()) + "` and `jangada node add " +
        std::to_string(self_.node.value()) +
        "` at another node. If the whole cluster is lost, run `jangada node listen HOST "
        "--new-cluster` here"};
  }
  std::vector<SeedDisk> disks;
  uint32_t level = kNewestFeatureLevel;
  for (const SeedNode& seed_node : seed_nodes_) {
    if (seed_node.node == self_.node) {
      disks.push_back({self_.node, seed_node.peer, self_.disk_id});
      continue;
    }
    auto it = answers.find(seed_node.node);
    if (it == answers.end()) {
      return BootstrapWait{
          Name(seed_node) +
          " has not answered: every seed node must answer before a cluster is bootstrapped"};
    }
    if (it->second.seed_nodes != seed_nodes_) {
      return BootstrapWait{
          Name(seed_node) +
          " has a different list in cluster.seed_nodes: make the lists equal and restart"};
    }
    disks.push_back({seed_node.node, seed_node.peer, it->second.disk_id});
    level = std::min(level, it->second.program_level);
  }
  // Who already bootstraps has fixed the disks that vote in group 0. An empty disk that came later
  // under a seed node's id must not vote a second time in its name.
  for (const auto& [node, answer] : answers) {
    if (answer.seed_disks.empty() || answer.seed_disks == disks) continue;
    return BootstrapWait{
        Name(node) +
        " began to bootstrap the cluster with other disks than those that answer now: start the "
        "nodes with those disks, or, if no cluster came of it, empty data_dir on all of them"};
  }
  return BootstrapStart{std::move(disks), Uuid(), level};
}

BootstrapDecision Bootstrap::DecideToJoin(const std::map<NodeId, ProbeAnswer>& answers) const {
  const ProbeAnswer* best = nullptr;  // of those in a cluster, the one that knows most of it
  for (const auto& [node, answer] : answers) {
    if (answer.cluster_id.IsZero()) continue;
    if (best != nullptr && best->cluster_id != answer.cluster_id) {
      return Denied(Name(best->node) + " and " + Name(node) +
                    " belong to different clusters: correct cluster.seed_nodes");
    }
    if (best == nullptr || answer.metadata_version > best->metadata_version) best = &answer;
  }
  if (best->metadata_version == 0) {
    return BootstrapWait{Name(best->node) +
                         " belongs to a cluster, but can't tell yet whether this node does: its "
                         "controller has no leader. Start the "
                         "other nodes; if most disks are lost for good, run `jangada recover`"};
  }
  switch (best->standing) {
    case Standing::kAdmitted: return BootstrapJoin{best->cluster_id};
    case Standing::kSameDisk: {
      // A seed node that was slower than the others. Its disk never voted: had it bootstrapped, it
      // would say so.
      const SeedDisk* seed_node = Find(best->seed_disks, self_.node);
      if (seed_node != nullptr && seed_node->disk_id == self_.disk_id) {
        return StartLike(*best);
      }
      return BootstrapJoin{best->cluster_id};
    }
    case Standing::kOtherDisk:
      if (policy_.replaces_lost_disks) return BootstrapAsk{};
      return Denied(Name(self_.node) +
                    " belongs to this cluster with another disk, and its data_dir here is empty: "
                    "if its data is lost, " +
                    HowToReplaceDisk(self_.node));
    case Standing::kRemoving:
      if (policy_.replaces_lost_disks || policy_.admits_new_nodes) {
        return BootstrapWait{"the old disk of " + Name(self_.node) + " is being removed"};
      }
      return Denied(Name(self_.node) +
                    " is still being removed from this cluster: wait until `jangada cluster nodes` "
                    "no longer lists it, then run `jangada node add " +
                    std::to_string(self_.node.value()) + "` and start it again");
    case Standing::kUnknown: break;
  }
  if (policy_.admits_new_nodes) return BootstrapAsk{};
  return Denied(Name(self_.node) + " is not a member of this cluster: run `jangada node add " +
                std::to_string(self_.node.value()) + "`, then start it again");
}

Status AdmitPeer(const NodeIdentity& self, const ClusterMetadata* metadata,
                 const PeerIdentity& peer) {
  constexpr uint32_t kNewestProtocol = FeaturesOf(kNewestFeatureLevel).peer_protocol;
  const auto denied = [](std::string sentence, ErrorReason reason = ErrorReason::kUnspecified) {
    return Error{ErrorCode::kPermissionDenied, std::move(sentence), reason};
  };
  if (peer.protocol_version > kNewestProtocol) {  // an older one goes by its feature level
    return Error{ErrorCode::kUnsupportedVersion,
                 Name(peer.node) + " speaks version " + std::to_string(peer.protocol_version) +
                     " of the protocol between nodes, " + Name(self.node) +
                     " knows versions up to " + std::to_string(kNewestProtocol) +
                     ": run versions that match"};
  }
  if (peer.node == self.node) {
    return denied("two processes claim to be " + Name(self.node) + ": give each its own node.id");
  }
  const uint32_t level = std::max(self.feature_level, metadata ? metadata->feature_level : 0);
  if (peer.feature_level < level) {
    troubles::Note(kOlderVersionRefused, "the last was " + Name(peer.node));
    return denied(Name(peer.node) + " runs a program that knows feature levels up to " +
                  std::to_string(peer.feature_level) + ", and " + Name(self.node) +
                  " needs level " + std::to_string(level) + ": start " + Name(peer.node) +
                  " with the program that " + Name(self.node) + " runs");
  }
  if (peer.cluster_id.IsZero()) return {};
  if (!self.cluster_id.IsZero() && self.cluster_id != peer.cluster_id) {
    return denied(Name(peer.node) + " belongs to cluster " + peer.cluster_id.ToString() + ", " +
                  Name(self.node) + " to " + self.cluster_id.ToString() +
                  ": correct cluster.seed_nodes, or the data_dir of one of them (a restore needs "
                  "`jangada-server --restore` with one name on all nodes)");
  }
  if (metadata != nullptr && !metadata->cluster_id.IsZero()) {
    const NodeInfo* known = metadata->FindNode(peer.node);
    if (known == nullptr) {
      return denied(
          Name(peer.node) +
              " is not a member of this cluster (any more): if it was removed on purpose, "
              "leave it stopped; else run `jangada node add " +
              std::to_string(peer.node.value()) + "` to admit it",
          ErrorReason::kNotAMember);
    }
    if (!known->disk_id.IsZero() && known->disk_id != peer.disk_id) {
      return WasReplaced(peer.node);
    }
    return {};
  }
  if (!self.cluster_id.IsZero()) return {};
  const SeedDisk* seed_node = Find(self.seed_disks, peer.node);
  if (seed_node != nullptr && seed_node->disk_id != peer.disk_id) {
    return denied(Name(peer.node) + " has another disk than the one that " + Name(self.node) +
                  " bootstraps a cluster with");
  }
  return {};
}

}  // namespace jangada::server
