#include "server/node/node_services.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "server/backup/local_backup.h"
#include "server/bucket/bucket.h"
#include "server/controller/restored_cluster.h"
#include "server/partition/producer_pressure.h"

namespace jangada::server {
namespace {

/// Of group 0's log in one read.
constexpr size_t kReadBytes = 1 << 20;

}  // namespace

NodeServices::NodeServices(const Config& config, SavedIdentity& identity, uint64_t seed,
                           std::function<void(const Error&)> on_fatal,
                           RollbackGuard* rollback_guard)
    : config_(config),
      identity_(identity),
      seed_(seed),
      on_fatal_(std::move(on_fatal)),
      rollback_guard_(rollback_guard),
      dispatcher_(config, identity, metadata_, leaders_, peer_levels_),
      peers_(config.cluster.seed_nodes) {}

NodeServices::~NodeServices() {
  if (bucket_) bucket_->uploads().Stop();
}

void NodeServices::Assemble(const Surroundings& surroundings,
                            std::vector<storage::GroupState> loaded) {
  store_ = &surroundings.store;
  network_ = &surroundings.network;
  preferred_live_us_ = surroundings.preferred_live_us;
  on_status_round_ = surroundings.on_status_round;
  on_current_ = surroundings.on_current;
  on_current_metadata_ = surroundings.on_current_metadata;
  on_config_ = surroundings.on_config;
  PartitionOptions base = surroundings.base;
  if (surroundings.objects != nullptr) {
    const bucket::Tuning* tuning = surroundings.bucket_tuning;
    bucket_ = std::make_unique<bucket::Bucket>(bucket::Bucket::Context{
        config_.object_storage, tuning != nullptr ? *tuning : bucket::Tuning(),
        *surroundings.objects, *surroundings.shards.front(), metadata_, base.workers});
    base.bucket = bucket_.get();
  }
  replicas_ = std::make_unique<ReplicaManager>(
      ReplicaManager::Context{.config = config_,
                              .store = *store_,
                              .transport = *network_,
                              .observer = *this,
                              .metadata = metadata_,
                              .date = date_,
                              .seed = seed_,
                              .shards = surroundings.shards,
                              .base = base,
                              .cleaner = surroundings.cleaner,
                              .coordinator_bytes = surroundings.coordinator_bytes,
                              .backlog_bytes = surroundings.backlog_bytes},
      std::move(loaded));
  broker_ = std::make_unique<LocalBroker>(LocalBroker::Context{.config = config_,
                                                               .replicas = *replicas_,
                                                               .leaders = leaders_,
                                                               .metadata = metadata_,
                                                               .store = *store_,
                                                               .transport = *network_,
                                                               .date = date_});
  publisher_ = std::make_unique<StatusPublisher>(
      StatusPublisher::Context{.self = config_.self(),
                               .executor = controller_shard(),
                               .transport = *network_,
                               .leaders = leaders_,
                               .metadata = metadata_,
                               .store = *store_,
                               .disk_stall_ms = config_.raft.disk_stall_ms,
                               .election_timeout_ms = config_.raft.election_timeout_ms,
                               .rollback_guard = rollback_guard_,
                               .commit = surroundings.commit,
                               .has_bucket = bucket_ != nullptr,
                               .unheard = [this] { return UnheardNodes(); }},
      [this] { OnStatusRound(); });
  drain_ = std::make_unique<server::Drain>(
      server::Drain::Context{.executor = controller_shard(),
                             .replicas = *replicas_,
                             .broker = *broker_,
                             .publisher = *publisher_,
                             .controller_services = [this] { return controller_services(); }});
  upkeep_ = std::make_unique<Upkeep>(
      Upkeep::Context{.config = config_,
                      .executor = controller_shard(),
                      .store = *store_,
                      .transport = *network_,
                      .metadata = metadata_,
                      .with_replica = std::bind_front(&PeerDispatcher::WithReplica, &dispatcher_),
                      .memory = surroundings.upkeep_memory,
                      .scrub_file = surroundings.scrub_file});
  clocks_ = std::make_unique<ClockWatch>(config_.self(), controller_shard(), date_);
  dispatcher_.Attach(*replicas_, *publisher_, *broker_, upkeep_->checker,
                     {.check = [this](const PeerIdentity& peer) { return CheckRollback(peer); },
                      .on_admitted = [this](const PeerIdentity& peer) { OnPeerAdmitted(peer); },
                      .on_status = [this](const NodeStatus& status) { OnPeerStatus(status); },
                      .on_claim = [this](const PeerIdentity& caller) { OnClaim(caller); }});
  AssembleBackup(base.workers);
  AssembleSecondClusterGuard(surroundings.claim_note);
  is_told_to_found_ = surroundings.is_told_to_found;
}

void NodeServices::AssembleBackup(Workers* workers) {
  backup_ = std::make_unique<LocalBackup>(LocalBackup::NodeParts{
      .bucket = bucket_.get(),
      .replicas = *replicas_,
      .broker = *broker_,
      .transport = *network_,
      .metadata = metadata_,
      .date = date_,
      .workers = workers,
      .is_current = [this] { return !closed_ && controller_services_->controller().is_current(); },
      .leads_controller = [this] { return controller_services_->replica().IsReadyLeader(); },
      .foresee_metadata =
          [this](Callback<Result<ClusterMetadataPtr>> done) {
            if (closed_ || !controller_services_) return done(metadata_.Get());
            controller_services_->ForeseeMetadata(std::move(done));
          },
      .is_disabled = config_.object_storage.is_disabled()});
  dispatcher_.SetBackup(backup_.get());
}

BackupAdmin& NodeServices::backup() { return *backup_; }

void NodeServices::OnStatusRound() {
  if (on_status_round_) on_status_round_();
  if (!controller_services_) return LookAtNodes();
  controller_services_->NoteCurrency();
  LookAtNodes();
  leaders_.EraseDeleted(*metadata_.Get());
  drain_->HandOverIfUnfit();
  if (ProducerBudget* budget = replicas_->producer_budget()) {
    ReportProducerPressure(*budget, config_.self(), *metadata_.Get(), *network_);
  }
  if (store_->may_have_lost_groups()) CheckIfInSyncAgain();
}

void NodeServices::Open() {
  network_->SetPeers(peers_.Addresses());
  cut_off_ = std::make_unique<CutOffWatch>(config_.self(), controller_shard().NowUs());
  publisher_->Start();
  upkeep_->Start();
  FindCluster();
}

void NodeServices::FindCluster() {
  const NodeIdentity known = identity_.Get();
  if (!known.IsEmpty()) {
    StartController(known);
    return;
  }
  AdmissionPolicy policy = AdmissionPolicyOf(config_);
  policy.founds_cluster |= is_told_to_found_;
  bootstrap_ = std::make_unique<BootstrapDriver>(
      controller_shard(), *network_, identity_, known, config_.cluster.seed_nodes,
      [this](const SeedNode& member) {
        peers_.OnHeard(member.node, member.peer);
        network_->SetPeers(peers_.Addresses());
      },
      policy);
  bootstrap_->SetPeerLevels(peer_levels_);
  // The peer port is open already, and a node that has connected by now does not call again.
  for (const auto& [node, addresses] : peers_.Addresses()) {
    if (node != known.node) bootstrap_->OnCaller(node);
  }
  const bool has_default_host =
      config_.peer.advertised.value_or(config_.peer.listen).host == Config().peer.listen.host;
  const int64_t listen_us =
      has_default_host ? BootstrapDriver::kListenUs : BootstrapDriver::kListenOnNetworkUs;
  bootstrap_->Start(listen_us, [this](const Result<NodeIdentity>& decided) {
    if (!decided.ok()) {
      Fatal(decided.error());
      return;
    }
    if (!decided->seed_disks.empty() && decided->feature_level < kNewestFeatureLevel) {
      publisher_->OnFoundingWithOlderNodes();
    }
    StartController(*decided);
  });
}

void NodeServices::StartController(const NodeIdentity& known) {
  network_->SetIdentity(IdentityForPeers());
  controller_services_ = std::make_unique<ControllerServices>(
      ControllerServices::Context{.config = config_,
                                  .transport = *network_,
                                  .replicas = *replicas_,
                                  .metadata = metadata_,
                                  .host = *this,
                                  .observer = *this,
                                  .preferred_live_us = preferred_live_us_},
      Self(), known, config_.cluster.seed_nodes, seed_);
  dispatcher_.SetControllerServices(controller_services_.get());
  const storage::GroupState loaded = replicas_->TakeLoaded(kControllerGroup);
  const raft::Index applied = loaded.checkpoint ? loaded.checkpoint->meta.last.index : 0;
  if (!identity_.IsRestoring()) {  // else the log has the addresses of the original cluster
    LearnPeersFromLog({std::max(applied + 1, loaded.first_index), loaded.last.index});
  }
  if (const Status started = controller_services_->Start(loaded); !started.ok()) {
    Fatal(started.error());
  }
  broker_->SetController(&controller_services_->controller());
}

void NodeServices::CheckIfInSyncAgain() {
  if (controller_services_->replica().status().repairing ||
      !controller_services_->controller().is_current())
    return;
  const ClusterMetadataPtr now = metadata_.Get();
  const auto is_here = [&](GroupId group) {
    const std::vector<NodeId>& replicas = now->FindGroup(group)->replicas;
    return std::find(replicas.begin(), replicas.end(), config_.self()) != replicas.end();
  };
  const auto here = static_cast<size_t>(std::ranges::count_if(now->StoredGroups(), is_here));
  replicas_->AreInSync(here, [this, next = GroupId(now->next_group)](bool whole) {
    if (!whole) return;
    store_->ForgetLostGroups(next, controller_shard(), [this](const Status& status) {
      if (!status.ok()) return Fatal(status.error());
      log::Info("every replica of this node is in sync again node={}", config_.node.id);
    });
  });
}

void NodeServices::Close(Callback<> done) {
  closed_ = true;
  publisher_->Stop();
  upkeep_->Stop();
  backup_->Stop();
  second_cluster_->Stop();
  dispatcher_.SetControllerServices(nullptr);
  broker_->SetController(nullptr);
  broker_->handovers().Release();
  bootstrap_.reset();
  if (controller_services_) {
    controller_services_->Stop(std::move(done));
  } else {
    done();
  }
}

void NodeServices::Fatal(const Error& error) {
  if (fatal_said_.exchange(true)) return;
  on_fatal_(error);
}

std::set<NodeId> NodeServices::NodesWithEmptyDisks() const {
  std::set<NodeId> nodes;
  const ClusterMetadataPtr metadata = metadata_.Get();
  for (const auto& [id, disk_id] : lost_disks_) {
    const NodeInfo* member = metadata->FindNode(id);
    if (member != nullptr && member->disk_id == disk_id) nodes.insert(id);
  }
  return nodes;
}

void NodeServices::OnPeerAdmitted(const PeerIdentity& peer) {
  const ClusterMetadataPtr metadata = metadata_.Get();
  const NodeInfo* member = metadata->FindNode(peer.node);
  lost_disks_.erase(peer.node);
  if (peer.cluster_id.IsZero() && member != nullptr && !member->disk_id.IsZero() &&
      member->disk_id != peer.disk_id) {
    lost_disks_[peer.node] = member->disk_id;
  }
  const Uuid cluster_id = identity_.Get().cluster_id;
  if (closed_ || peer.cluster_id.IsZero()) return;
  if (!cluster_id.IsZero() && peer.cluster_id != cluster_id) return;
  if (peers_.OnHeard(peer.node, peer.address)) network_->SetPeers(peers_.Addresses());
  if (bootstrap_) bootstrap_->OnCaller(peer.node);
}

Status NodeServices::CheckRollback(const PeerIdentity& peer) {
  if (rollback_guard_ == nullptr) return {};
  const Status checked = rollback_guard_->Check(peer);
  if (!checked.ok()) Fatal(checked.error());
  return checked;
}

void NodeServices::LearnPeersFromLog(raft::IndexRange range) {
  if (range.first > range.last) return;
  store_->Read(kControllerGroup, range, kReadBytes, controller_shard(),
               [this, last = range.last](const Result<std::vector<raft::Entry>>& read) {
                 if (closed_ || !read.ok() || read->empty()) return;
                 bool news = false;
                 for (const raft::Entry& entry : *read) news |= peers_.OnLogged(entry);
                 if (news) network_->SetPeers(peers_.Addresses());
                 LearnPeersFromLog({read->back().index + 1, last});
               });
}

void NodeServices::OnLeadership(GroupId group, const raft::RoleChange& change, bool ready) {
  if (ready) {
    leaders_.Learn({.group = group, .leader = config_.self(), .term = change.term});
  } else {
    leaders_.Forget(group, change.term, config_.self());
    controller_shard().Post([this, group, change] {
      if (controller_services_) controller_services_->reconciler().OnRoleChange(group, change);
    });
  }
}

void NodeServices::OnServing(GroupId group, raft::Term, bool serves) {
  controller_shard().Post([this, group, serves] {
    if (controller_services_) controller_services_->reconciler().OnLeadership(group, serves);
    if (serves) publisher_->OnReadyToLead(group);
  });
}

void NodeServices::OnLagging(GroupId group, raft::Term term, const std::vector<NodeId>& nodes) {
  if (group == kControllerGroup) return;  // clients ask for the lag of partitions only
  const LeaderHint hint{.group = group, .leader = config_.self(), .term = term, .lagging = nodes};
  leaders_.Learn(hint);
  controller_shard().Post([this, group] { publisher_->OnLagging(group); });
}

void NodeServices::OnRoleChange(GroupId, const raft::RoleChange& change, bool ready) {
  controller_services_->NoteCurrency();
  const LeaderHint self_leads{
      .group = kControllerGroup, .leader = config_.self(), .term = change.term};
  if (ready) {
    leaders_.Learn(self_leads);
    publisher_->OnReadyToLead(kControllerGroup);
  } else if (change.leader && *change.leader != config_.self()) {
    leaders_.Learn(LeaderHint{kControllerGroup, *change.leader, change.term});
  } else if (const auto known = leaders_.Find(kControllerGroup)) {
    leaders_.Forget(kControllerGroup, change.term, known->leader);
  }
}

Status NodeServices::ValidateTopicConfigs(const std::map<std::string, std::string>& configs,
                                          int32_t replication_factor) const {
  TRY_ASSIGN(const TopicConfig parsed, ParseTopicConfig(configs));
  if (parsed.tiers && bucket_ == nullptr) {
    return Error{ErrorCode::kInvalidArgument,
                 "topic config remote.storage.enable needs a bucket; set object_storage.url"};
  }
  return CheckMinInsyncReplicas(
      EffectiveMinInsyncReplicas(parsed.min_insync_replicas, replication_factor),
      replication_factor);
}

// These three do not use running_config(): a node may lead the controller, or change a topic,
// before it is current.
std::optional<int64_t> NodeServices::DefaultRetentionMs() const {
  return RunningConfig(config_, metadata_.Get()->cluster_configs).topics.default_retention_ms;
}

TrashPolicy NodeServices::CurrentTrashPolicy() const {
  const RunningConfig config(config_, metadata_.Get()->cluster_configs);
  const Executor& executor = replicas_->controller_host().shard();
  return {.retention_ms = config.trash.retention_ms,
          .min_free_bytes = config.trash.min_free_bytes,
          .reserved_bytes = std::max<int64_t>(0, config.storage.min_free_bytes),
          .now_ms = date_.NowMs(executor),
          .clock_agreed = date_.IsAgreed(executor),
          .nodes = broker_->Nodes()};
}

int64_t NodeServices::FinalizeUpgradeAfterUs() const {
  const RunningConfig config(config_, metadata_.Get()->cluster_configs);
  return config.cluster.finalize_upgrade_after_minutes * kMinuteUs;
}

void NodeServices::OnMetadata(ClusterMetadataPtr metadata) {
  // First, before any part of this node uses the level. A full disk must not end the node here: an
  // older program still stops at the record that raised the level, and the next version retries.
  if (const Status saved = identity_.SaveFeatureLevel(metadata->feature_level); !saved.ok()) {
    log::Warn("cannot record the feature level reason=\"{}\"", saved.error().message);
  }
  metadata = FollowRestore(std::move(metadata));
  if (metadata->lost_disks != metadata_.Get()->lost_disks) {
    // After a crash a node knows only its checkpoint until the controller has a leader, and a lost
    // disk must not help to elect that one.
    controller_shard().Post([this] {
      if (!closed_) controller_services_->replica().TakeCheckpoint({});
    });
  }
  const ClusterMetadataPtr before = metadata_.Get();
  metadata_.Set(metadata);
  broker_->queues().OnMetadata(*before, *metadata);
  backup_->OnMetadata(*before, *metadata);
  controller_services_->NoteCurrency();
  FollowMetadata(*metadata);
  // Not while history is replayed: values that were unset long ago would be in force again.
  if (controller_services_->controller().is_current()) {
    FollowClusterConfig();
    if (on_current_metadata_) on_current_metadata_(*metadata);
  }
  controller_services_->reconciler().OnMetadata(std::move(metadata));
}

ClusterMetadataPtr NodeServices::FollowRestore(ClusterMetadataPtr metadata) {
  const Uuid cluster_id = identity_.Get().cluster_id;
  if (PredatesRestore(*metadata, cluster_id)) {
    return AsRestored(std::move(metadata), cluster_id, Self());
  }
  if (!identity_.IsRestoring() || metadata->cluster_id != cluster_id) return metadata;
  if (const Status saved = identity_.SaveRestored(); saved.ok()) {
    log::Info("restored from a backup cluster={}", cluster_id.ToString());
  } else {  // the next version retries
    log::Warn("cannot record the end of a restore reason=\"{}\"", saved.error().message);
  }
  return metadata;
}

void NodeServices::FollowMetadata(const ClusterMetadata& next) {
  if (identity_.Get().cluster_id.IsZero() && !next.cluster_id.IsZero()) {
    if (const Status saved = identity_.SaveCluster(next.cluster_id); !saved.ok()) {
      Fatal(saved.error());
      return;
    }
    log::Info("belongs to cluster cluster={}", next.cluster_id.ToString());
  }
  network_->SetIdentity(IdentityForPeers());
  peers_.OnMetadata(next, metadata_.IsCurrent());
  network_->SetPeers(peers_.Addresses());
  if (!in_cluster_ && next.nodes.contains(config_.self())) {
    in_cluster_ = true;
    publisher_->OnInCluster();
  }
}

void NodeServices::FollowClusterConfig() {
  const std::shared_ptr<const RunningConfig> before = running_config();
  const auto now = std::make_shared<const RunningConfig>(config_, metadata_.Get()->cluster_configs);
  if (now->overrides == before->overrides) return;
  std::string text;
  for (const auto& [key, value] : now->overrides) text += " " + key + "=" + value;
  log::Info("options of the cluster are in force count={}{}", now->overrides.size(), text);
  replicas_->UpdateGroupsConfig(now->groups);
  if (on_config_) on_config_(*before, *now);
  running_config_.store(now);
}

void NodeServices::OnCurrent() {
  if (rollback_guard_ != nullptr) rollback_guard_->StartAdvancing();
  FollowClusterConfig();
  if (on_current_metadata_) on_current_metadata_(*metadata_.Get());
  upkeep_->remover.Start();
  backup_->Start();
  second_cluster_->Start();
  if (on_current_) on_current_();
}

}  // namespace jangada::server
