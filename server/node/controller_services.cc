#include "server/node/controller_services.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace jangada::server {
namespace {

/// With thousands of partitions each record takes a millisecond to apply, and a node that starts
/// applies all since the last checkpoint before it serves.
constexpr size_t kCheckpointBytes = 256 << 10;

constexpr int64_t kMinuteUs = 60'000'000;

Controller::Options FrontOptions(const Config& config, const NodeInfo& self,
                                 const NodeIdentity& identity,
                                 const std::vector<SeedNode>& seed_nodes, uint64_t seed) {
  Controller::Options options;
  options.self = self;
  options.seed_disks = identity.seed_disks;
  for (const SeedNode& seed_node : seed_nodes) {
    if (seed_node.node != self.id) options.first_peers.push_back(seed_node.node);
  }
  options.seed = seed;
  options.finalize_upgrade_after_us =
      config.cluster.finalize_upgrade_after_minutes * kMinuteUs;  // negative: never
  return options;
}

Callback<Result<Proposed>> StatusOnly(Callback<Status> done) {
  return [done = std::move(done)](const Result<Proposed>& proposed) mutable {
    done(proposed.ok() ? Status() : Status(proposed.error()));
  };
}

}  // namespace

ControllerServices::ControllerServices(const Context& context, const NodeInfo& self,
                                       const NodeIdentity& identity,
                                       const std::vector<SeedNode>& seed_nodes, uint64_t seed)
    : context_(context),
      identity_(identity),
      executor_(context.replicas.controller_host().shard()),
      liveness_(self.id),
      controller_(FrontOptions(context.config, self, identity, seed_nodes, seed),
                  {.executor = executor_,
                   .transport = context.transport,
                   .liveness = liveness_,
                   .host = *this}) {
  reconciler_ = std::make_unique<Reconciler>(Reconciler::Options{.self = self.id},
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
                                       std::move(machine), *this);
}

ControllerServices::~ControllerServices() = default;

void ControllerServices::Start(const storage::GroupState& state) {
  raft::Membership seed_nodes;
  for (const SeedDisk& seed_node : identity_.seed_disks)
    seed_nodes.voters.push_back(seed_node.node);
  std::sort(seed_nodes.voters.begin(), seed_nodes.voters.end());
  if (const Status status = replica_->Start(state, seed_nodes); !status.ok()) {
    context_.observer.OnMustStop(status.error());
    return;
  }
  // A checkpoint at the log's end: the metadata's last entry is the log's.
  if (machine_->metadata()->version == state.last.index) start_term_ = state.last.term;
  controller_.Start(*this, *machine_);
  // A checkpoint at the log's end is the present metadata, and there may be no entry for long that
  // brings another.
  reconciler_->OnMetadata(context_.metadata.Get());
}

void ControllerServices::Stop(Callback<> done) {
  controller_.Stop();
  reconciler_->Stop();
  replica_->Stop(std::move(done));
}

raft::RaftStatus ControllerServices::status() const { return replica_->status(); }

bool ControllerServices::IsReadyLeader() const { return replica_->IsReadyLeader(); }

void ControllerServices::Step(raft::Message message) { replica_->Step(std::move(message)); }

void ControllerServices::OnPeerUnreachable(NodeId peer, bool refused) {
  if (refused) liveness_.OnRefused(peer);
  if (refused || replica_->IsReadyLeader()) replica_->OnPeerUnreachable(peer);
}

void ControllerServices::OnPeerStatus(const NodeStatus& status) {
  liveness_.OnStatus(status, executor_.NowUs());
}

void ControllerServices::OnPeerCall(NodeId from, const PeerCall& call,
                                    Callback<Result<Bytes>> reply) {
  if (call.method.starts_with(Controller::kCallPrefix)) {
    controller_.OnPeerCall(from, call, std::move(reply));
  } else if (call.method.starts_with(Reconciler::kCallPrefix)) {
    reconciler_->OnPeerCall(from, call, std::move(reply));
  } else {
    reply(Error{ErrorCode::kUnsupportedVersion, "this node knows no peer call \"" + call.method +
                                                    "\"; run one version on all nodes"});
  }
}

void ControllerServices::OnLeadership(GroupId group, bool ready) {
  reconciler_->OnLeadership(group, ready);
}

void ControllerServices::Propose(Bytes command, Callback<Status> done) {
  replica_->Append(raft::EntryType::kCommand, std::move(command), 0, StatusOnly(std::move(done)));
}

void ControllerServices::ConfirmLeads(Callback<Status> done) {
  replica_->ReadBarrier(std::move(done));
}

void ControllerServices::ProposeMembership(const raft::MembershipTarget& target,
                                           Callback<Status> done) {
  replica_->ProposeMembership(target, StatusOnly(std::move(done)));
}

Status ControllerServices::TransferLeadership(NodeId to) {
  return replica_->TransferLeadership(to);
}

void ControllerServices::OnMetadata(ClusterMetadataPtr metadata) {
  context_.metadata.Set(metadata);
  NoteCurrency();
  context_.observer.OnNewMetadata(*metadata);
  reconciler_->OnMetadata(std::move(metadata));
}

void ControllerServices::NoteCurrency() {
  if (replica_ == nullptr) return;
  const raft::RaftStatus status = replica_->status();
  const raft::Term applied = machine_->applied_term() > 0 ? machine_->applied_term() : start_term_;
  context_.metadata.SetCurrent(status.leader.has_value() && applied == status.term);
}

bool ControllerServices::HasReadyLeader(GroupId group) const {
  return context_.leaders.Find(group).has_value();
}

Status ControllerServices::ValidateTopicConfigs(const std::map<std::string, std::string>& configs,
                                                int32_t replication_factor) const {
  TRY_ASSIGN(const TopicConfig parsed, ParseTopicConfig(configs));
  return CheckMinInsyncReplicas(parsed.min_insync_replicas, replication_factor);
}

void ControllerServices::OnRefused(const Error& error) { context_.observer.OnMustStop(error); }

void ControllerServices::OnRoleChange(GroupId group, const raft::RoleChange& change, bool ready) {
  NoteCurrency();
  context_.observer.OnControllerLeadership(change, ready);
}

void ControllerServices::OnRepair(GroupId group, RepairEvent event) {
  context_.observer.OnControllerRepair(event);
}

void ControllerServices::OnFatal(GroupId group, const Error& error) {
  context_.observer.OnMustStop(error);
}

}  // namespace jangada::server
