#include "server/broker/replica_manager.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/latch.h"
#include "base/post_window.h"
#include "server/cluster/backup_state.h"
#include "server/groups/coordinator.h"
#include "server/transactions/coordinator.h"

namespace jangada::server {
namespace {

constexpr int64_t kTickMs = 10;
/// An election timeout of so many heartbeat intervals can spare the answer to one heartbeat.
constexpr raft::Ticks kSilenceIntervals = 5;

/// A coordinator keeps no record, so that only its checkpoints bound what is on disk.
constexpr size_t kCoordinatorCheckpointBytes = 8 << 20;
/// Then a commit's fate is unknown to its client, which tries again.
constexpr int64_t kCoordinatorProposalUs = 5'000'000;

ReplicaOptions ForCoordinator(ReplicaOptions replica) {
  replica.checkpoint_every_bytes =
      std::min(replica.checkpoint_every_bytes, kCoordinatorCheckpointBytes);
  replica.proposal_timeout_us = kCoordinatorProposalUs;
  return replica;
}

/// Different for each (node, group), so that election timeouts differ.
uint64_t ElectionSeed(NodeId node, GroupId group) {
  return static_cast<uint64_t>(node.value()) * 0x9e3779b97f4a7c15 + group.value();
}

/// Until the batched heartbeats speak for a new group; but a follower that they do not reach still
/// has a heartbeat an interval before it would campaign.
raft::Ticks QuietStartTicks(const raft::Options& raft) {
  const raft::Ticks margin = std::min(raft.election_ticks, 2 * raft.heartbeat_ticks);
  return std::min(3 * raft.heartbeat_ticks, raft.election_ticks - margin);
}

bool HasNamesakeInTrash(const ClusterMetadata& metadata, const TopicInfo& topic) {
  for (const auto& [id, deleted] : metadata.trash) {
    if (deleted->name == topic.name && id != topic.id) return true;
  }
  return false;
}

/// nullopt: the group was not restored from a bucket.
std::optional<RestoreState> RestoreOf(const ClusterMetadata& metadata, GroupId group) {
  const std::optional<RestoreState> restore =
      metadata.backup ? metadata.backup->restore : std::nullopt;
  return restore && restore->Covers(group) ? restore : std::nullopt;
}

}  // namespace

TopicConfig ConfigOf(const TopicInfo& topic) {
  TopicConfig config = ParseTopicConfig(ValidOverrides(topic.configs)).value();
  config.compacts = topic.compacts;
  config.mirror_generation = topic.mirror.generation;
  config.mirror_first_term = topic.mirror.first_term;
  config.tiers = config.tiers && !topic.compacts;
  // Earlier programs stored the two without comparing them. The one that keeps records wins.
  config.max_compaction_lag_ms =
      std::max(config.max_compaction_lag_ms, config.min_compaction_lag_ms);
  return config;
}

ReplicaManager::ReplicaManager(Context context, std::vector<storage::GroupState> loaded)
    : context_(std::move(context)) {
  const size_t shards = context_.shards.size();
  CHECK_GT(shards, 0u);
  const Config& config = context_.config;
  const NodeLimits limits{
      .cache_bytes = static_cast<size_t>(config.storage.cache_bytes),
      .backlog_bytes = std::max(context_.backlog_bytes,
                                2 * static_cast<size_t>(config.raft.max_inflight_bytes))};
  ShardReplicas::Options options{
      .budgets = std::make_shared<NodeBudgets>(limits, shards),
      .batched_heartbeats = {.self = config.self(),
                             .shards = static_cast<uint32_t>(shards),
                             .interval_us = config.raft.heartbeat_ms * 1000},
      .date = &context_.date,
      .cleaner = context_.cleaner,
      .max_elections = context_.base.replica.max_elections};
  for (size_t i = 0; i < shards; ++i) {
    options.batched_heartbeats.shard = static_cast<uint32_t>(i);
    hosts_.push_back(std::make_unique<ShardReplicas>(options, *context_.shards[i], context_.store,
                                                     context_.transport, context_.observer));
  }
  for (storage::GroupState& state : loaded) {
    const GroupId group = state.group;
    loaded_.emplace(group, std::move(state));
  }
}

/// A disk that hangs has none. A group that writes nothing just now would learn of it only when its
/// next producer waits.
bool ReplicaManager::HasRoom() const {
  const storage::LogStore::Usage usage = context_.store.usage();
  return usage.accepts_produce && usage.writing_us <= context_.config.raft.disk_stall_ms * 1000;
}

void ReplicaManager::StopReplicas(Callback<> done) {
  const auto stopped = std::make_shared<Latch>(static_cast<int>(hosts_.size()), std::move(done));
  for (const auto& host : hosts_) {
    host->shard().Post([&host = *host, stopped] { host.StopAll([stopped] { stopped->Done(); }); });
  }
}

void ReplicaManager::HandOver(bool try_now, std::vector<NodeId> unfit, Callback<size_t> done) {
  AskAllShards<size_t>([try_now, unfit = std::move(unfit)](
                           ShardReplicas& host) { return host.HandOver(try_now, unfit); },
                       [done = std::move(done)](const std::vector<size_t>& led) mutable {
                         done(std::reduce(led.begin(), led.end()));
                       });
}

void ReplicaManager::AreInSync(size_t partitions, Callback<bool> done) {
  AskAllShards<size_t>(
      [](ShardReplicas& host) { return host.IsRepairing() ? 0 : host.replica_count(); },
      [partitions, done = std::move(done)](const std::vector<size_t>& in_sync) mutable {
        done(std::reduce(in_sync.begin(), in_sync.end()) >= partitions);
      });
}

void ReplicaManager::Tally(Callback<ReplicaTally> done) {
  AskAllShards<ReplicaTally>(
      [metadata = context_.metadata.Get()](ShardReplicas& host) { return host.Tally(metadata); },
      [done = std::move(done)](const std::vector<ReplicaTally>& tallies) mutable {
        ReplicaTally total;
        for (const ReplicaTally& tally : tallies) total.Add(tally);
        done(total);
      });
}

void ReplicaManager::Survey(Callback<ReplicaSurvey> done) {
  ReplicaSurvey not_running;
  for (const auto& [group, state] : loaded_) {
    if (group != kControllerGroup) not_running.replicas.push_back(SurveyOf(state));
  }
  AskAllShards<ReplicaSurvey>([](ShardReplicas& host) { return host.Survey(); },
                              [not_running = std::move(not_running),
                               done = std::move(done)](std::vector<ReplicaSurvey> surveys) mutable {
                                ReplicaSurvey total;
                                for (ReplicaSurvey& survey : surveys) total.Add(std::move(survey));
                                total.Add(std::move(not_running));
                                done(std::move(total));
                              });
}

void ReplicaManager::With(GroupId group, Callback<ReplicatedLog*> call) {
  ShardReplicas& host = HostOf(group);
  PostWindow::AwaitRoom();
  host.shard().Post([&host, group, call = std::move(call)]() mutable { call(host.Find(group)); });
}

void ReplicaManager::Step(GroupId group, raft::Message message) {
  ShardReplicas& host = HostOf(group);
  host.shard().Post([&host, group, message = std::move(message)]() mutable {
    host.Step(group, std::move(message));
  });
}

void ReplicaManager::StepAll(std::vector<GroupMessage> messages) {
  std::vector<std::vector<GroupMessage>> by_host(hosts_.size());
  for (GroupMessage& message : messages) {
    by_host[message.first.value() % hosts_.size()].push_back(std::move(message));
  }
  for (size_t i = 0; i < hosts_.size(); ++i) {
    if (by_host[i].empty()) continue;
    hosts_[i]->shard().Post([&host = *hosts_[i], batch = std::move(by_host[i])]() mutable {
      for (auto& [group, message] : batch) host.Step(group, std::move(message));
    });
  }
}

void ReplicaManager::OnHeartbeatBatch(NodeId from, HeartbeatBatch heartbeats) {
  const size_t step = std::gcd(size_t{heartbeats.lanes}, hosts_.size());
  const auto batch = std::make_shared<const HeartbeatBatch>(std::move(heartbeats));
  for (size_t i = batch->lane % step; i < hosts_.size(); i += step) {
    hosts_[i]->shard().Post([&host = *hosts_[i], from, batch] {
      host.batched_heartbeats().OnHeartbeatBatch(from, *batch);
    });
  }
}

void ReplicaManager::OnPeerUnreachable(NodeId peer, bool refused) {
  for (const auto& host : hosts_) {
    host->shard().Post([&host = *host, peer, refused] { host.OnPeerUnreachable(peer, refused); });
  }
}

ReplicaOptions ReplicaManager::OptionsOf(GroupId group) const {
  const Config& config = context_.config;
  ReplicaOptions options = context_.base.replica;
  options.group = group;
  options.tick_us = kTickMs * 1000;
  options.checkpoint_every_bytes = static_cast<size_t>(config.storage.checkpoint_bytes);
  options.raft.self = config.self();
  options.raft.seed = context_.seed + ElectionSeed(config.self(), group);
  options.raft.heartbeat_ticks = static_cast<raft::Ticks>(config.raft.heartbeat_ms / kTickMs);
  options.raft.election_ticks = static_cast<raft::Ticks>(config.raft.election_timeout_ms / kTickMs);
  options.raft.disk_stall_ticks = static_cast<raft::Ticks>(config.raft.disk_stall_ms / kTickMs);
  options.raft.max_inflight_bytes = static_cast<size_t>(config.raft.max_inflight_bytes);
  options.raft.max_uncommitted_bytes = static_cast<size_t>(config.raft.max_uncommitted_bytes);
  // Every node applies the controller's log: what is committed is news at once.
  options.raft.eager_commit = group == kControllerGroup;
  options.raft.eager_first_commit = true;
  options.raft.silent_commit_notices =
      options.raft.election_ticks >= kSilenceIntervals * options.raft.heartbeat_ticks;
  if (group != kControllerGroup) options.raft.quiet_start_ticks = QuietStartTicks(options.raft);
  return options;
}

storage::GroupState ReplicaManager::TakeLoaded(GroupId group) {
  const auto found = loaded_.find(group);
  if (found != loaded_.end()) {
    storage::GroupState state = std::move(found->second);
    loaded_.erase(found);
    return state;
  }
  storage::GroupState fresh;
  fresh.group = group;
  // The disk once lost whole groups: this may be one of them, and then it had voted and
  // acknowledged.
  fresh.damaged = fresh.forgot_votes = context_.store.may_have_lost_groups();
  return fresh;
}

std::vector<GroupId> ReplicaManager::LoadedPartitions() const {
  std::vector<GroupId> groups;
  for (const auto& [group, state] : loaded_) {
    if (group != kControllerGroup) groups.push_back(group);
  }
  return groups;
}

void ReplicaManager::StartPartition(const PartitionInfo& partition,
                                    std::shared_ptr<const TopicInfo> topic, bool bootstrap) {
  const GroupId group = partition.group;
  ReplicaOptions replica = OptionsOf(group);
  replica.preferred =
      !partition.replicas.empty() && partition.replicas.front() == context_.config.self();
  storage::GroupState state = TakeLoaded(group);
  // The metadata that has it bootstrapped here once more is of before it was erased: with its
  // power, or to a damaged disk, the node lost the end of the controller's log, which says so.
  const bool bootstraps = bootstrap && !context_.store.WasErased(group);
  // The first voters are part of no entry: a damaged replica whose log begins anew must be told
  // them again.
  raft::Membership voters;
  if (bootstraps || (state.damaged && !state.checkpoint)) {
    voters.voters = partition.first_voters;
    std::sort(voters.voters.begin(), voters.voters.end());
  }
  // As if it had heard of that term. A replica that joins learns it from its leader.
  const std::optional<RestoreState> restore = RestoreOf(*context_.metadata.Get(), group);
  const raft::Term first_term =
      std::max(restore ? restore->first_term : 0, topic->mirror.first_term);
  if ((bootstraps || !state.IsEmpty()) && state.hard_state.term < first_term) {
    state.hard_state = {.term = first_term, .vote = {}};
  }
  const TopicPartition where{.topic = topic->name, .partition = partition.partition};
  ShardReplicas& host = HostOf(group);
  if (topic->kind == TopicKind::kGroups) {
    groups::CoordinatorOptions options = CoordinatorOptionsOf(where, replica);
    options.awaits_restore = restore && !restore->has_offsets;
    host.shard().Post(
        [&host, options = std::move(options), state = std::move(state),
         voters = std::move(voters)] { host.StartCoordinator(options, state, voters); });
    return;
  }
  if (topic->kind == TopicKind::kTransactions) {
    host.shard().Post(
        [&host, options = TransactionOptionsOf(where, replica), state = std::move(state),
         voters = std::move(voters)] { host.StartTransactions(options, state, voters); });
    return;
  }
  PartitionOptions options = PartitionOptionsOf(*topic, where, std::move(replica));
  options.is_restored = restore.has_value();
  options.awaits_restore = restore && !restore->is_done;
  host.shard().Post([&host, options = std::move(options), state = std::move(state),
                     voters = std::move(voters)] { host.StartPartition(options, state, voters); });
}

PartitionOptions ReplicaManager::PartitionOptionsOf(const TopicInfo& topic,
                                                    const TopicPartition& where,
                                                    ReplicaOptions replica) const {
  PartitionOptions options = context_.base;
  options.where = where;
  options.transaction_calls = transaction_host_;
  options.queue_host = queue_host_;
  options.queue_memory = queue_memory_;
  options.max_transaction_timeout_ms = context_.config.transactions.max_timeout_ms;
  options.replica = std::move(replica);
  options.config = ConfigOf(topic);
  options.headers_true_from_ms = [&metadata = context_.metadata] {
    const int64_t date_ms = metadata.Get()->headers_true_from_ms;
    return date_ms == 0 ? INT64_MAX : date_ms;
  };
  options.in_trash = topic.deleted_at_ms.has_value();
  options.recreated = HasNamesakeInTrash(*context_.metadata.Get(), topic);
  options.topic_id = topic.id;
  options.restores_locally = topic.compacts;
  return options;
}

groups::CoordinatorOptions ReplicaManager::CoordinatorOptionsOf(const TopicPartition& where,
                                                                ReplicaOptions replica) const {
  const Config::Groups& config = groups_config_;
  groups::CoordinatorOptions options;
  options.where = where;
  options.seed = context_.seed + replica.group.value();
  options.replica = ForCoordinator(std::move(replica));
  options.transaction_calls = transaction_host_;
  options.group = {.min_session_us = config.min_session_timeout_ms * 1000,
                   .max_session_us = config.max_session_timeout_ms * 1000,
                   .initial_delay_us = config.initial_rebalance_delay_ms * 1000,
                   .max_members = static_cast<size_t>(config.max_members),
                   .consumer_session_us = config.consumer_session_timeout_ms * 1000};
  options.max_bytes = context_.coordinator_bytes.value_or(options.max_bytes);
  options.workers = context_.base.workers;
  options.offsets_retention_ms = config.offsets_retention_minutes * 60'000;
  options.metadata = [&metadata = context_.metadata] { return metadata.Get(); };
  return options;
}

transactions::CoordinatorOptions ReplicaManager::TransactionOptionsOf(
    const TopicPartition& where, ReplicaOptions replica) const {
  const Config::Transactions& config = context_.config.transactions;
  return {.where = where,
          .replica = ForCoordinator(std::move(replica)),
          .host = transaction_host_,
          .max_timeout_ms = config.max_timeout_ms,
          .id_retention_ms = config.id_retention_minutes * 60'000,
          .max_bytes = context_.coordinator_bytes.value_or(groups::kMaxShardBytes),
          .has_bucket = has_bucket()};
}

void ReplicaManager::ErasePartition(GroupId group) {
  loaded_.erase(group);
  ShardReplicas& host = HostOf(group);
  host.shard().Post([&host, group] { host.ErasePartition(group); });
}

void ReplicaManager::UpdateConfig(GroupId group, std::shared_ptr<const TopicInfo> topic) {
  ShardReplicas& host = HostOf(group);
  const auto update = [&host, group, topic = std::move(topic)] {
    if (ReplicatedLog* replicated = host.Find(group)) replicated->UpdateConfig(ConfigOf(*topic));
    if (Partition* partition = host.FindPartition(group)) {
      partition->UpdateTopic(topic->name, topic->deleted_at_ms.has_value());
    }
  };
  host.shard().Post([&host, group, update] { host.AfterStart(group, update); });
}

void ReplicaManager::UpdateGroupsConfig(const Config::Groups& config) {
  groups_config_ = config;
  for (const auto& host : hosts_) {
    host->shard().Post([&host = *host, options = CoordinatorOptionsOf({}, {})] {
      for (groups::Coordinator* coordinator : host.Coordinators()) {
        coordinator->UpdateOptions(options.group, options.offsets_retention_ms);
      }
    });
  }
}

void ReplicaManager::QueryStatus(GroupId group, Callback<std::optional<raft::RaftStatus>> done) {
  With(group, [this, done = std::move(done)](ReplicatedLog* replicated) mutable {
    std::optional<raft::RaftStatus> status;
    if (replicated != nullptr) status = replicated->replica().status();
    controller_executor().Post([status = std::move(status), done = std::move(done)]() mutable {
      done(std::move(status));
    });
  });
}

void ReplicaManager::ProposeMembership(GroupId group, raft::MembershipTarget target,
                                       Callback<Status> done) {
  auto reply = [this, done = std::move(done)](Status status) mutable {
    controller_executor().Post([status = std::move(status), done = std::move(done)]() mutable {
      done(std::move(status));
    });
  };
  With(group,
       [target = std::move(target), reply = std::move(reply)](ReplicatedLog* replicated) mutable {
         if (replicated == nullptr) {
           reply(Error{ErrorCode::kNotLeader, "this node has no replica of the group"});
           return;
         }
         replicated->replica().ProposeMembership(
             target, [reply = std::move(reply)](const Result<Proposed>& proposed) mutable {
               reply(proposed.ok() ? Status() : Status(proposed.error()));
             });
       });
}

void ReplicaManager::LimitCopyRate(GroupId group, int64_t bytes_per_second, int64_t lease_us) {
  With(group, [bytes_per_second, lease_us](ReplicatedLog* replicated) {
    if (replicated != nullptr) replicated->replica().LimitCopyRate(bytes_per_second, lease_us);
  });
}

void ReplicaManager::TransferLeadership(GroupId group, NodeId to, Callback<Status> done) {
  With(group, [this, to, done = std::move(done)](ReplicatedLog* replicated) mutable {
    Status status =
        replicated == nullptr
            ? Status(Error{ErrorCode::kNotLeader, "this node has no replica of the group"})
            : replicated->TransferLeadership(to);
    controller_executor().Post([status = std::move(status), done = std::move(done)]() mutable {
      done(std::move(status));
    });
  });
}

}  // namespace jangada::server
