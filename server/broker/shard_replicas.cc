#include "server/broker/shard_replicas.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/groups/coordinator.h"
#include "server/transactions/coordinator.h"

namespace jangada::server {
namespace {

/// Enough to share frames and syncs, and few enough to end well within an election timeout.
constexpr size_t kMaxElections = 64;
/// More run at once while they take less than so many heartbeat intervals; a timeout is at least 3.
constexpr int64_t kQuickIntervals = 2;
/// A line of handovers that stands still is dropped, lest it resume long after the drain has ended.
constexpr int64_t kStalledHandoversUs = 1'000'000;
constexpr int64_t kBudgetCheckUs = 1'000'000;

/// `replica` is null if it does not run.
ReplicaTally TallyOf(const ReplicatedLog* replica, bool in_trash) {
  if (replica == nullptr) return {.expected = 1, .missing = 1};
  const ReplicaVitals vitals = replica->vitals();
  // A deleted topic that has lost its majority keeps no node from being ready.
  if (in_trash && !vitals.has_leader) return {.expected = 1};
  // To Raft a new replica is one in repair: it may have been here before, and have voted.
  if (vitals.repairing && replica->counters().damage_found == 0)
    return {.expected = 1, .joining = 1};
  if (vitals.repairing) return {.expected = 1, .repairing = 1};
  if (!vitals.has_leader) return {.expected = 1, .leaderless = 1};
  return {.expected = 1, .behind = vitals.lag_entries > kSmallLagEntries ? 1U : 0U};
}

}  // namespace

std::optional<NodeId> Successor(const raft::RaftStatus& status, const std::vector<NodeId>& unfit,
                                size_t turn) {
  const raft::PeerStatus* best = nullptr;
  for (size_t i = 0; i < status.peers.size(); ++i) {
    const raft::PeerStatus& peer = status.peers[(turn + i) % status.peers.size()];
    if (!peer.voter || !peer.recently_active || !peer.intact) continue;
    // Producers wait until the successor has everything.
    if (peer.match + kSmallLagEntries < status.commit) continue;
    if (std::ranges::count(unfit, peer.node) > 0) continue;
    if (best == nullptr || peer.match > best->match) best = &peer;
  }
  return best == nullptr ? std::nullopt : std::optional(best->node);
}

ShardReplicas::ShardReplicas(const Options& options, Executor& shard, storage::LogStore& store,
                             Transport& transport, ReplicasObserver& observer)
    : options_(options),
      shard_(shard),
      store_(store),
      transport_(transport),
      observer_(observer),
      cache_(options.budgets->cache.least()),
      batched_heartbeats_(options.batched_heartbeats, shard_, transport),
      elections_(options.max_elections.value_or(kMaxElections),
                 kQuickIntervals * options.batched_heartbeats.interval_us, shard_,
                 [this](GroupId group) {
                   if (ReplicatedLog* replicated = Find(group))
                     replicated->replica().OnTurnToCampaign();
                 }) {}

ReplicaContext ShardReplicas::context() {
  return {.executor = shard_,
          .store = store_,
          .cache = cache_,
          .transport = transport_,
          .backlog = options_.budgets->backlog,
          .batched_heartbeats = &batched_heartbeats_,
          .date = options_.date,
          .elections = &elections_,
          .cleaner = options_.cleaner};
}

void ShardReplicas::StartPartition(const PartitionOptions& options,
                                   const storage::GroupState& state,
                                   const raft::Membership& bootstrap) {
  const GroupId group = options.replica.group;
  if (!MayStart(group, [=, this] { StartPartition(options, state, bootstrap); })) return;
  auto partition = std::make_unique<Partition>(options, context(), *this);
  Partition* const here = partition.get();
  Start(group, {.replicated = std::move(partition), .partition = here}, state, bootstrap);
}

void ShardReplicas::StartCoordinator(const groups::CoordinatorOptions& options,
                                     const storage::GroupState& state,
                                     const raft::Membership& bootstrap) {
  const GroupId group = options.replica.group;
  if (!MayStart(group, [=, this] { StartCoordinator(options, state, bootstrap); })) return;
  auto coordinator = std::make_unique<groups::Coordinator>(options, context(), *this);
  groups::Coordinator* const here = coordinator.get();
  Start(group, {.replicated = std::move(coordinator), .coordinator = here}, state, bootstrap);
}

void ShardReplicas::StartTransactions(const transactions::CoordinatorOptions& options,
                                      const storage::GroupState& state,
                                      const raft::Membership& bootstrap) {
  const GroupId group = options.replica.group;
  if (!MayStart(group, [=, this] { StartTransactions(options, state, bootstrap); })) return;
  auto coordinator = std::make_unique<transactions::Coordinator>(options, context(), *this);
  transactions::Coordinator* const here = coordinator.get();
  Start(group, {.replicated = std::move(coordinator), .transactions = here}, state, bootstrap);
}

/// Two replicas of one group would write into each other's log, and the erasure of the old one take
/// what the new one has promised: `later` is called once that is done.
bool ShardReplicas::MayStart(GroupId group, std::function<void()> later) {
  if (stopping_ || logs_.contains(group)) return false;
  const auto erasing = erasing_.find(group);
  if (erasing == erasing_.end()) return true;
  erasing->second = std::move(later);
  return false;
}

void ShardReplicas::Start(GroupId group, Slot slot, const storage::GroupState& state,
                          const raft::Membership& bootstrap) {
  ReplicatedLog& started = *slot.replicated;
  logs_.emplace(group, std::move(slot));
  if (const Status status = started.Start(state, bootstrap); !status.ok()) {
    OnFatal(group, status.error());
    return;
  }
  if (!std::exchange(checks_budgets_, true)) CheckBudgets();
}

void ShardReplicas::AfterStart(GroupId group, std::function<void()> task) {
  const auto erasing = erasing_.find(group);
  if (erasing == erasing_.end() || !erasing->second) return task();
  erasing->second = [start = std::move(erasing->second), task = std::move(task)] {
    start();
    task();
  };
}

void ShardReplicas::ErasePartition(GroupId group) {
  if (const auto erasing = erasing_.find(group); erasing != erasing_.end()) {
    erasing->second = nullptr;  // what was to start after it has gone again
    return;
  }
  const auto found = logs_.find(group);
  if (found == logs_.end()) {
    store_.Persist({.group = group, .erase = true}, shard_, [this, group](const Status& status) {
      if (status.ok()) return;
      log::Error("cannot erase group={} error=\"{}\"", group.value(), status.error().message);
      if (status.error().code == ErrorCode::kIoError) OnFatal(group, status.error());
    });
    return;
  }
  // Kept alive by the callback: what is posted to it still finds it.
  auto replicated = std::shared_ptr<ReplicatedLog>(std::move(found->second.replicated));
  replay_bytes_ -= found->second.replay_bytes;
  in_sync_with_.reset();
  elections_.OnRoleChange(group, raft::Role::kFollower, false);
  logs_.erase(found);
  counters_of_erased_.Add(replicated->counters());
  if (replicated->replica().status().repairing) OnRepair(group, RepairEvent::kDropped);
  erasing_.emplace(group, nullptr);
  replicated->Remove([this, group, replicated](const Status& status) {
    if (!status.ok()) {
      OnFatal(group, status.error());
      return;
    }
    log::Info("erased replica group={}", group.value());
    shard_.Post([replicated] {});  // destroyed in a later turn: its own call may be above us
    const std::function<void()> start = std::move(erasing_.extract(group).mapped());
    if (start) start();
  });
}

ReplicatedLog* ShardReplicas::Find(GroupId group) {
  const auto found = logs_.find(group);
  return found == logs_.end() ? nullptr : found->second.replicated.get();
}

Partition* ShardReplicas::FindPartition(GroupId group) {
  const auto found = logs_.find(group);
  return found == logs_.end() ? nullptr : found->second.partition;
}

std::vector<GroupId> ShardReplicas::Groups() const {
  std::vector<GroupId> groups;
  groups.reserve(logs_.size());
  for (const auto& [group, slot] : logs_) groups.push_back(group);
  std::ranges::sort(groups);
  return groups;
}

groups::Coordinator* ShardReplicas::FindCoordinator(GroupId group) {
  const auto found = logs_.find(group);
  return found == logs_.end() ? nullptr : found->second.coordinator;
}

std::vector<groups::Coordinator*> ShardReplicas::Coordinators() {
  std::vector<groups::Coordinator*> all;
  for (const auto& [group, slot] : logs_) {
    if (slot.coordinator != nullptr) all.push_back(slot.coordinator);
  }
  return all;
}

transactions::Coordinator* ShardReplicas::FindTransactions(GroupId group) {
  const auto found = logs_.find(group);
  return found == logs_.end() ? nullptr : found->second.transactions;
}

std::vector<transactions::Coordinator*> ShardReplicas::TransactionCoordinators() {
  std::vector<transactions::Coordinator*> all;
  for (const auto& [group, slot] : logs_) {
    if (slot.transactions != nullptr) all.push_back(slot.transactions);
  }
  return all;
}

std::vector<QueueBacklog> ShardReplicas::QueueBacklogs(const std::string& queue) const {
  std::vector<QueueBacklog> backlogs;
  for (const auto& [group, slot] : logs_) {
    if (slot.partition != nullptr) slot.partition->queues().AddBacklogs(queue, backlogs);
  }
  return backlogs;
}

std::vector<MirrorView> ShardReplicas::MirrorViews() const {
  std::vector<MirrorView> views;
  for (const auto& [group, slot] : logs_) {
    if (slot.partition == nullptr) continue;
    if (auto view = slot.partition->DescribeMirror()) views.push_back(*std::move(view));
  }
  return views;
}

Participant* ShardReplicas::FindParticipant(GroupId group) {
  if (Partition* partition = FindPartition(group)) return &partition->participant();
  groups::Coordinator* coordinator = FindCoordinator(group);
  return coordinator == nullptr ? nullptr : &coordinator->participant();
}

void ShardReplicas::Step(GroupId group, raft::Message message) {
  if (ReplicatedLog* replicated = Find(group)) replicated->Step(std::move(message));
}

void ShardReplicas::OnPeerUnreachable(NodeId peer, bool refused) {
  for (const auto& [group, slot] : logs_) {
    // A leader must know that messages were lost. A follower campaigns upon it, so it is told only
    // of a peer that is surely gone.
    if (refused || slot.replicated->replica().IsReadyLeader())
      slot.replicated->OnPeerUnreachable(peer);
  }
}

void ShardReplicas::StopAll(Callback<> done) {
  stopping_ = true;
  auto left = std::make_shared<size_t>(logs_.size() + 1);
  auto finish = std::make_shared<Callback<>>(std::move(done));
  const auto one_less = [left, finish] {
    if (--*left == 0) (*finish)();
  };
  for (const auto& [group, slot] : logs_) slot.replicated->Stop(one_less);
  one_less();
}

ReplicaTotals ShardReplicas::stats(bool per_partition) const {
  ReplicaTotals stats{.counters = counters_of_erased_, .cache = cache_.stats()};
  // The shards' figures add up to the option, also while a part of it is granted to none.
  stats.cache.capacity_bytes =
      options_.budgets->cache.budget() / options_.batched_heartbeats.shards;
  for (const auto& [group, slot] : logs_) {
    stats.counters.Add(slot.replicated->counters());
    // A deleted topic raises no alert, and its series would collide with a new one's of its name.
    if (slot.partition != nullptr && slot.partition->in_trash()) continue;
    stats.Count(slot.replicated->vitals());
    slot.replicated->replica().AddLagOfPeers(stats.peers);
    if (per_partition) stats.partitions.push_back(slot.replicated->gauges());
  }
  return stats;
}

ReplicaTally ShardReplicas::Tally(const ClusterMetadataPtr& metadata) {
  CheckActive();
  if (in_sync_with_ && in_sync_with_->topics.IsSameVersion(metadata->topics) &&
      in_sync_with_->trash.IsSameVersion(metadata->trash)) {
    return tally_;
  }
  const BatchedHeartbeats::Options& here = options_.batched_heartbeats;
  tally_ = {};
  for (const auto& topic : metadata->StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      if (partition.group.value() % here.shards != here.shard) continue;
      if (std::ranges::count(partition.replicas, here.self) == 0) continue;
      tally_.Add(TallyOf(Find(partition.group), topic->deleted_at_ms.has_value()));
    }
  }
  replicas_checked_ += tally_.expected;
  in_sync_with_ = tally_.in_sync() ? metadata : nullptr;
  return tally_;
}

ReplicaSurvey ShardReplicas::Survey() const {
  ReplicaSurvey survey;
  for (const auto& [group, slot] : logs_) {
    SurveyedReplica replica = SurveyOf(group, slot.replicated->replica());
    if (slot.partition != nullptr) {
      replica.log_start_offset = slot.partition->log_start_offset();
      replica.high_watermark = slot.partition->high_watermark();
    }
    if (slot.coordinator != nullptr) survey.AddCommitted(slot.coordinator->state());
    survey.replicas.push_back(std::move(replica));
  }
  return survey;
}

bool ShardReplicas::IsRepairing() const {
  return std::any_of(logs_.begin(), logs_.end(), [](const auto& entry) {
    return entry.second.replicated->replica().status().repairing;
  });
}

size_t ShardReplicas::HandOver(bool try_now, const std::vector<NodeId>& unfit) {
  if (try_now) handovers_ = {.unfit = unfit, .begun = handovers_.begun};
  size_t led = 0;
  for (const auto& [group, slot] : logs_) {
    const Replica& replica = slot.replicated->replica();
    // Alone, or the others are gone: nobody could take over.
    if (!replica.IsReadyLeader() || !Successor(replica.status(), unfit)) continue;
    ++led;
    if (try_now) handovers_.waiting.push_back(group);
  }
  if (try_now && led > elections_.limit()) {
    // Transfers that do not finish must not take all places in every round.
    const auto first = static_cast<std::ptrdiff_t>(handovers_.begun % led);
    std::ranges::rotate(handovers_.waiting, handovers_.waiting.begin() + first);
  }
  HandOverNext();
  return led;
}

/// A partition takes no records while it is handed over, so it waits for its turn before that.
void ShardReplicas::HandOverNext() {
  while (!handovers_.waiting.empty() && handovers_.under_way.size() < elections_.limit()) {
    const GroupId group = handovers_.waiting.front();
    handovers_.waiting.pop_front();
    ReplicatedLog* const replicated = Find(group);
    if (replicated == nullptr) continue;
    const std::optional<NodeId> to =
        Successor(replicated->replica().status(), handovers_.unfit,
                  options_.batched_heartbeats.shard + handovers_.begun++);
    // Refused (another transfer is under way): the next round tries again.
    if (to && replicated->TransferLeadership(*to).ok()) handovers_.under_way.insert(group);
  }
  if (handovers_.waiting.empty()) return;
  shard_.After(kStalledHandoversUs, [this, begun = handovers_.begun] {
    if (handovers_.begun == begun) handovers_.waiting.clear();
  });
}

void ShardReplicas::OnRoleChange(GroupId group, const raft::RoleChange& change, bool ready) {
  OnActivity(group);  // a replica that is paused takes no turn
  elections_.OnRoleChange(group, change.role, ready);
  if (change.leader && handovers_.under_way.erase(group) > 0 && !handovers_.waiting.empty()) {
    shard_.Post([this] { HandOverNext(); });
  }
  observer_.OnLeadership(group, change, ready);
  const auto found = logs_.find(group);
  const bool served = found == logs_.end() || std::exchange(found->second.serves, ready);
  if (ready || served) observer_.OnServing(group, change.term, ready);
}

void ShardReplicas::OnRepair(GroupId group, RepairEvent event) { observer_.OnRepair(group, event); }

void ShardReplicas::OnLagging(GroupId group, raft::Term term, const std::vector<NodeId>& nodes) {
  observer_.OnLagging(group, term, nodes);
}

void ShardReplicas::OnFatal(GroupId group, const Error& error) {
  log::Critical("replica failed group={} error=\"{}\"", group.value(), error.message);
  observer_.OnStoreFailed(error);
}

void ShardReplicas::OnActivity(GroupId group) {
  const auto found = logs_.find(group);
  if (found != logs_.end() && !std::exchange(found->second.active, true)) active_.push_back(group);
}

void ShardReplicas::CheckActive() {
  for (const GroupId group : std::exchange(active_, {})) {
    const auto found = logs_.find(group);
    if (found == logs_.end()) continue;
    ++replicas_checked_;
    Slot& slot = found->second;
    slot.active = false;
    replay_bytes_ -= slot.replay_bytes;
    slot.replay_bytes = slot.replicated->replica().replay_bytes();
    replay_bytes_ += slot.replay_bytes;
    const bool in_trash = slot.partition != nullptr && slot.partition->in_trash();
    if (in_sync_with_ && !TallyOf(slot.replicated.get(), in_trash).in_sync()) in_sync_with_.reset();
  }
}

void ShardReplicas::CheckBudgets() {
  if (stopping_) return;
  cache_.SetCapacity(
      options_.budgets->cache.Renew(options_.batched_heartbeats.shard, cache_.TakeEvictedBytes()));
  BoundReplay();
  shard_.After(kBudgetCheckUs, [this] { CheckBudgets(); });
}

/// Checkpoints the replicas with the most to replay, as many as it takes: where the load is spread
/// over thousands of partitions, each holds little. A shard may hold what the others leave of the
/// node's limit, and always an equal share of it.
void ShardReplicas::BoundReplay() {
  CheckActive();
  NodeBudgets& node = *options_.budgets;
  const size_t of_others = node.replay_bytes - reported_replay_bytes_;
  node.replay_bytes += replay_bytes_ - std::exchange(reported_replay_bytes_, replay_bytes_);
  const size_t limit = std::max(node.max_replay_bytes / options_.batched_heartbeats.shards,
                                node.max_replay_bytes - std::min(of_others, node.max_replay_bytes));
  if (replay_bytes_ <= limit) return;
  std::vector<std::pair<size_t, GroupId>> sizes;
  replay_bytes_ = 0;
  for (auto& [group, slot] : logs_) {
    slot.replay_bytes = slot.replicated->replica().replay_bytes();
    replay_bytes_ += slot.replay_bytes;
    if (slot.replay_bytes > 0) sizes.emplace_back(slot.replay_bytes, group);
  }
  replicas_checked_ += logs_.size();
  std::ranges::sort(sizes, std::greater());
  size_t left = replay_bytes_;
  for (const auto& [bytes, group] : sizes) {
    if (left <= limit) break;
    left -= bytes;
    Find(group)->replica().TakeCheckpoint(nullptr);
  }
}

}  // namespace jangada::server
