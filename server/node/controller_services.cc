#include "server/node/controller_services.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/controller/admission.h"

namespace jangada::server {
namespace {

/// A node that starts applies all records since the last checkpoint before it serves.
constexpr size_t kCheckpointBytes = 256 << 10;

Controller::Options FrontOptions(const NodeInfo& self, const NodeIdentity& identity,
                                 const std::vector<SeedNode>& seed_nodes, uint64_t seed) {
  Controller::Options options;
  options.self = self;
  options.seed_disks = identity.seed_disks;
  options.cluster_id = identity.cluster_id;
  options.feature_level = identity.feature_level;
  for (const SeedNode& seed_node : seed_nodes) {
    if (seed_node.node != self.id) options.first_peers.push_back(seed_node.node);
  }
  options.seed = seed;
  return options;
}

}  // namespace

ControllerServices::ControllerServices(const Context& context, const NodeInfo& self,
                                       const NodeIdentity& identity,
                                       const std::vector<SeedNode>& seed_nodes, uint64_t seed)
    : context_(context),
      self_(self),
      identity_(identity),
      executor_(context.replicas.controller_host().shard()),
      liveness_(self.id),
      controller_(FrontOptions(self, identity, seed_nodes, seed), {.executor = executor_,
                                                                   .transport = context.transport,
                                                                   .liveness = liveness_,
                                                                   .host = context.host}) {
  reconciler_ = std::make_unique<Reconciler>(
      Reconciler::Options{.self = self.id,
                          .preferred_live_us = context.preferred_live_us,
                          .has_bucket = context.replicas.has_bucket()},
      Reconciler::Context{.executor = executor_,
                          .transport = context.transport,
                          .liveness = liveness_,
                          .host = context.replicas,
                          .settle = controller_},
      context.replicas.LoadedPartitions());
  auto machine = std::make_unique<ControllerMachine>(controller_);
  machine_ = machine.get();
  ReplicaOptions options = context.replicas.OptionsOf(kControllerGroup);
  options.checkpoint_every_bytes = std::min(options.checkpoint_every_bytes, kCheckpointBytes);
  options.preferred = !identity.seed_disks.empty() && identity.seed_disks.front().node == self.id;
  replica_ = std::make_unique<Replica>(options, context.replicas.controller_host().context(),
                                       std::move(machine), context.observer);
  group_ = std::make_unique<ControllerReplica>(*replica_);
  admission_ = std::make_shared<NodeAdmission>(
      NodeAdmission::Context{.self = self.id,
                             .policy = AdmissionPolicyOf(context.config),
                             .executor = executor_,
                             .transport = context.transport,
                             .liveness = liveness_,
                             .group = *group_,
                             .replicas = context.replicas,
                             .metadata = [this] { return context_.metadata.Get(); }});
}

ControllerServices::~ControllerServices() = default;

Status ControllerServices::Start(const storage::GroupState& state) {
  raft::Membership seed_nodes;
  for (const SeedDisk& seed_node : identity_.seed_disks)
    seed_nodes.voters.push_back(seed_node.node);
  std::sort(seed_nodes.voters.begin(), seed_nodes.voters.end());
  TRY(replica_->Start(state, seed_nodes));
  // A checkpoint at the log's end: the metadata's last entry is the log's.
  if (machine_->metadata()->version == state.last.index) start_term_ = state.last.term;
  controller_.Start(*group_, *machine_);
  // A checkpoint at the log's end is the present metadata, and there may be no entry for long that
  // brings another.
  reconciler_->OnMetadata(context_.metadata.Get());
  return {};
}

void ControllerServices::Stop(Callback<> done) {
  controller_.Stop();
  reconciler_->Stop();
  admission_->Stop();
  replica_->Stop(std::move(done));
}

void ControllerServices::OnPeerUnreachable(NodeId peer, bool refused) {
  if (refused) liveness_.OnRefused(peer);
  if (refused || replica_->IsReadyLeader()) replica_->OnPeerUnreachable(peer);
}

void ControllerServices::OnPeerCall(NodeId from, const PeerCall& call,
                                    Callback<Result<Bytes>> reply) {
  if (call.method.starts_with(Controller::kCallPrefix)) {
    controller_.OnPeerCall(from, call, std::move(reply));
  } else if (call.method.starts_with(Reconciler::kCallPrefix)) {
    reconciler_->OnPeerCall(from, call, std::move(reply));
  } else if (call.method.starts_with(NodeAdmission::kCallPrefix)) {
    admission_->OnPeerCall(from, call, std::move(reply));
  } else {
    reply(Error{ErrorCode::kUnsupportedVersion, "this node does not support the peer call \"" +
                                                    call.method +
                                                    "\"; run one version on all nodes"});
  }
}

void ControllerServices::NoteCurrency() {
  const raft::RaftStatus status = replica_->status();
  const raft::Term applied = machine_->applied_term() > 0 ? machine_->applied_term() : start_term_;
  // A learner remembers its last leader for ever, and must not refuse the next one for that.
  const bool is_led = status.role == raft::Role::kLeader || replica_->IsFollowerInSync();
  context_.metadata.SetCurrent(is_led && applied == status.term);
}

}  // namespace jangada::server
