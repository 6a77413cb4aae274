#include "server/replication/replica.h"

#include <algorithm>

#include "base/log.h"
#include "server/replication/election_queue.h"
#include "server/replication/message_check.h"

namespace jangada::server {
namespace {

constexpr raft::Ticks kCoarseTicks = 10;     // the grid of far deadlines
constexpr int kReadiesPerTurn = 8;           // then other replicas of the shard have their turn
constexpr int64_t kTrimTurns = 64;           // of groups that trim after their start
constexpr int64_t kDeadlineGridUs = 10'000;  // of proposals

Error ShuttingDown() {
  return {ErrorCode::kShuttingDown, "this node is shutting down; try another one"};
}

}  // namespace

// ---- life ----

Replica::Replica(const ReplicaOptions& options, const ReplicaContext& context,
                 std::unique_ptr<StateMachine> machine, ReplicaObserver& observer)
    : options_(options),
      context_(context),
      observer_(observer),
      machine_(std::move(machine)),
      writes_(options_.group, context_.executor, context_.store, context_.backlog,
              [this](const Error& error) { OnStoreError(error); }),
      log_(options_.group, context_.executor, context_.store, context_.cache) {}

Replica::~Replica() {
  for (const Executor::TimerId id : {timer_, trim_timer_, campaign_timer_}) {
    context_.executor.Cancel(id);
  }
  if (context_.batched_heartbeats != nullptr)
    context_.batched_heartbeats->Leave(options_.group, *this);
}

Status Replica::Open(const storage::GroupState& state, const raft::Membership& bootstrap,
                     bool keep_machine) {
  // It may have been here before, have voted and acknowledged, and been erased when it was moved
  // away: with its vote a candidate that knows of none of that could win a second time.
  joining_ = state.IsEmpty() && bootstrap.IsEmpty();
  // So may one whose group the disk lost. The store's own mark of that may go before the first
  // write.
  const bool holds_nothing = state.last == raft::Position() && !state.checkpoint;
  must_mark_join_ = joining_ || (holds_nothing && state.damaged);
  AppliedState next;
  raft::Position covered;  // of the checkpoint
  if (state.checkpoint) {
    TRY_ASSIGN(const CheckpointState stored, DecodeCheckpointState(state.checkpoint->state));
    next.base = stored.base;
    covered = stored.applied;
    next.machine = covered.index;
    next.next_offset = stored.next_offset;
    if (!keep_machine) {
      TRY(machine_->RestoreState(stored.machine.view(), stored.next_offset,
                                 state.checkpoint->log_start_offset));
    }
  } else {
    next.base.meta.membership.membership = bootstrap;
    if (!keep_machine) TRY(machine_->RestoreState({}, 0, 0));
  }
  if (keep_machine) next.machine = std::max(next.machine, applied_state_.machine);

  const raft::Position base = next.base.meta.last;
  const bool holds_entries = state.last.index > base.index;
  if (holds_entries && state.first_index != base.index + 1) {
    return Error{ErrorCode::kDataCorrupt,
                 "the log of group " + std::to_string(options_.group.value()) + " begins at " +
                     std::to_string(state.first_index) + " but its checkpoint says " +
                     std::to_string(base.index + 1) +
                     "; remove the replica so that it is repaired"};
  }
  raft::Restored restored{.hard_state = state.hard_state,
                          .snapshot = next.base.meta,
                          .first_index = base.index + 1,
                          .last = holds_entries ? state.last : base,
                          .terms = {},
                          .memberships = {},
                          .applied = 0,
                          .repair = state.damaged || joining_,
                          .forgot_votes = state.forgot_votes || joining_};
  if (base.index > 0) restored.terms.push_back({base.index, base.term});
  if (holds_entries) {
    for (const raft::TermRun& run : state.terms) {
      if (restored.terms.empty() || restored.terms.back().term != run.term) {
        restored.terms.push_back(run);
      }
    }
    restored.memberships = state.memberships;
  }
  // From the checkpoint on, even where the machine has come further: what it has had already passes
  // it by. Is the entry to which the checkpoint reaches not in the log, then nobody knows how much
  // of the log is committed: behind a checkpoint of the leader's a suffix may have stayed that goes
  // another way.
  const bool holds_applied = raft::RestoreTerms(restored).Contains(covered);
  next.applied = holds_applied ? covered.index : base.index;
  if (!holds_applied) next.next_offset = next.base.next_offset;
  restored.applied = next.applied;
  ++counters_.starts;
  repairing_ = restored.repair;
  if (state.damaged) ++counters_.damage_found;
  if (state.damaged) observer_.OnRepair(options_.group, RepairEvent::kBegan);
  applied_state_ = next;
  apply_to_ = next.applied;
  log_end_offset_ = holds_entries ? state.end_offset : next.base.next_offset;
  raft_ = std::make_unique<raft::Raft>(options_.raft, std::move(restored), NowTicks());
  phase_ = Phase::kRunning;
  told_role_ = {};
  if (context_.batched_heartbeats != nullptr)
    context_.batched_heartbeats->Join(options_.group, *this);
  // It may have stopped before it trimmed. Thousands of groups that start take turns.
  if (machine_->log_start_offset() > applied_state_.base.next_offset) {
    const auto turn = static_cast<int64_t>(options_.group.value() % kTrimTurns);
    ArmTrim(options_.trim_interval_us * (kTrimTurns + turn) / kTrimTurns);
  }
  ScheduleTurn();
  return Status();
}

/// The voters that a group begins with are part of no entry, so they are written down first of all:
/// a checkpoint that covers nothing.
void Replica::BootstrapGroup() {
  storage::Checkpoint checkpoint;
  checkpoint.meta = applied_state_.base.meta;
  checkpoint.state = EncodeCheckpointState({applied_state_.base, {}, 0, {}});
  storage::GroupWrite write;
  write.checkpoint = std::move(checkpoint);
  write.joins = std::exchange(must_mark_join_, false);
  writes_.Push(std::move(write), {});
}

void Replica::DropCore() {
  counters_.elections_started += raft_->elections().started;
  counters_.elections_won += raft_->elections().won;
  raft_.reset();
}

void Replica::StopWork() {
  const bool led = role_.role == raft::Role::kLeader;
  phase_ = Phase::kStopped;
  role_.role = raft::Role::kFollower;
  ready_term_ = 0;
  for (Executor::TimerId* id : {&timer_, &trim_timer_, &campaign_timer_}) {
    context_.executor.Cancel(std::exchange(*id, 0));
  }
  if (context_.batched_heartbeats != nullptr)
    context_.batched_heartbeats->Leave(options_.group, *this);
  if (led) machine_->OnLeadershipLost();
  proposals_.FailAll(ShuttingDown());
  reads_.FailAll(ShuttingDown());
  for (auto& [index, done] : std::exchange(until_synced_, {})) done(ShuttingDown());
  for (Callback<Status>& done : std::exchange(until_checkpoint_, {})) done(ShuttingDown());
}

// ---- turns ----

void Replica::ScheduleTurn() {
  if (turn_scheduled_) return;
  turn_scheduled_ = true;
  context_.executor.Defer(InSession([this] {
    turn_scheduled_ = false;
    Turn();
  }));
}

void Replica::Turn() {
  if (phase_ != Phase::kRunning) return;
  observer_.OnActivity(options_.group);
  Touch();
  AskForReads();
  for (int i = 0; i < kReadiesPerTurn && raft_->HasReady(); ++i) {
    CarryOut(raft_->TakeReady());
    if (phase_ != Phase::kRunning) return;
  }
  Apply();
  if (phase_ != Phase::kRunning) return;
  if (applied_state_.replay_bytes >= options_.checkpoint_every_bytes && MayCheckpoint()) {
    TakeCheckpoint({});
  }
  const bool more_to_apply = applied_state_.applied < apply_to_ && !reading_for_apply_;
  if (raft_->HasReady() || more_to_apply || reads_.HasUnasked()) {
    context_.executor.Post(InSession([this] { ScheduleTurn(); }));
  }
  NoteHeartbeatState();
  ArmTimer();
}

/// One timer, lazily armed: when something becomes due later than it was, the timer fires for
/// nothing. None where the batched heartbeats will say when there is something to do.
void Replica::ArmTimer() {
  std::optional<int64_t> due_us = proposals_.next_deadline_us();
  if (phase_ == Phase::kRunning) {
    resting_ = MayRest();
    slow_heartbeat_ = resting_ ? std::nullopt : NextSlowHeartbeat();
    WatchLag();
    if (const auto core_us = CoreDueUs()) due_us = due_us ? std::min(*due_us, *core_us) : *core_us;
  }
  if (!due_us && resting_) context_.executor.Cancel(std::exchange(timer_, 0));
  if (!due_us || (timer_ != 0 && timer_at_us_ <= *due_us)) return;
  context_.executor.Cancel(timer_);
  timer_at_us_ = *due_us;
  const int64_t delay_us = std::max<int64_t>(0, *due_us - context_.executor.NowUs());
  timer_ = context_.executor.After(delay_us, InSession([this] { OnTimer(); }));
}

/// When the core wants to be called, by the shard's clock; nullopt: a message will tell.
std::optional<int64_t> Replica::CoreDueUs() const {
  raft::Ticks due = slow_heartbeat_.value_or(raft_->NextDue());
  if (due == raft::kNever || resting_ || WaitsToCampaign()) return std::nullopt;
  // Thousands of followers wait for leaders that live: far deadlines fire early, on a grid that
  // they share, and by then have mostly moved. A real one is then waited for to the tick.
  if (due > NowTicks() + kCoarseTicks) due -= due % kCoarseTicks;
  const int64_t tick_us = static_cast<int64_t>(due) * options_.tick_us;
  if (context_.batched_heartbeats == nullptr) return tick_us;
  return context_.batched_heartbeats->clock().ToExecutorUs(tick_us);
}

void Replica::OnTimer() {
  timer_ = 0;
  proposals_.OnTime(context_.executor.NowUs());
  if (phase_ == Phase::kRunning) return LookAround();
  if (phase_ == Phase::kReloading) ArmTimer();  // producers are answered in time all the same
}

/// Mostly the leader was heard, or every follower: no turn for the thousands of them.
void Replica::LookAround() {
  Touch();
  if (raft_->HasReady()) return ScheduleTurn();
  ArmTimer();
}

void Replica::AskForReads() {
  if (!reads_.HasUnasked()) return;
  const Result<uint64_t> id = raft_->ReadIndex();
  if (id.ok()) {
    reads_.Asked(*id);
  } else {
    reads_.Refused(id.error());
  }
}

// ---- who may serve ----

Error Replica::NotLeader() const {
  std::string message = "this node does not lead group " + std::to_string(options_.group.value());
  message += role_.leader ? "; node " + std::to_string(role_.leader->value()) + " does"
                          : " and does not know who does; try again shortly";
  return {ErrorCode::kNotLeader, std::move(message)};
}

Status Replica::CheckRunning() const {
  if (phase_ == Phase::kStopped || phase_ == Phase::kNew) return ShuttingDown();
  if (phase_ == Phase::kReloading) return NotLeader();
  return Status();
}

bool Replica::IsReadyLeader() const {
  return phase_ == Phase::kRunning && raft_->IsLeader() && ready_term_ != 0 &&
         ready_term_ == raft_->term();
}

Status Replica::CheckReadyLeader() const {
  TRY(CheckRunning());
  if (!raft_->IsLeader()) return NotLeader();
  if (!IsReadyLeader()) {
    return Error{ErrorCode::kUnavailable, "this node was just elected leader of group " +
                                              std::to_string(options_.group.value()) +
                                              " and is about to serve; try again shortly"};
  }
  return Status();
}

// ---- the public face ----

Status Replica::Start(const storage::GroupState& state, const raft::Membership& bootstrap) {
  CHECK(phase_ == Phase::kNew);
  TRY(Open(state, bootstrap, /*keep_machine=*/false));
  const bool is_new = !state.checkpoint && !bootstrap.IsEmpty();
  if (is_new) BootstrapGroup();
  const raft::Membership& membership = raft_->status().membership.membership;
  const bool alone = membership.voters == std::vector{options_.raft.self} && !membership.IsJoint();
  if (alone || (is_new && options_.preferred)) {
    CampaignUntilLed(kCampaignTries);
  } else if (is_new) {
    WaitForPreferredLeader();
  }
  return Status();
}

void Replica::Stop(Callback<> done) {
  CHECK(phase_ != Phase::kNew);
  const bool may_checkpoint = MayCheckpoint() && applied_state_.replay_bytes > 0;
  StopWork();
  if (may_checkpoint) WriteCheckpoint(std::nullopt);
  if (writes_.failed()) writes_.Reset();
  writes_.WhenIdle(InSession(std::move(done)));
}

void Replica::Remove(Callback<Status> done) {
  CHECK(phase_ != Phase::kNew);
  StopWork();
  if (writes_.failed()) writes_.Reset();
  storage::GroupWrite write;
  write.erase = true;
  writes_.Push(std::move(write), InSession([this, done = std::move(done)]() mutable {
                 log_.Reset();
                 done(Status());
               }));
}

void Replica::Step(raft::Message message) {
  if (phase_ != Phase::kRunning) return;
  if (const Status sane = CheckMessage(message); !sane.ok()) {
    log::Warn("dropped a broken message group={} from={} reason=\"{}\"", options_.group.value(),
              message.from.value(), sane.error().message);
    return;
  }
  // As if the network had lost it: its sender tries again, and no vote has to wait behind records
  // that the store refuses, or behind more of them than it can write soon.
  const ReplicaContext& context = context_;
  if (BringsRecords(message) &&
      (context.backlog.IsFull() || !context.store.usage().accepts_records)) {
    return;
  }
  Touch();
  raft_->Step(std::move(message));
  // Answers to an idle leader's heartbeats change nothing: no turn for the thousands of them.
  if (raft_->IsLeader() && !raft_->HasReady() && !resting_ && !slow_heartbeat_) return;
  ScheduleTurn();
}

void Replica::OnPeerUnreachable(NodeId peer) {
  if (phase_ != Phase::kRunning) return;
  // Each failed dial says so again, to thousands of groups that have nothing to do about it.
  if (const auto leader = raft_->leader(); leader && leader != peer && !raft_->IsLeader()) return;
  // A leader that rests has sent nothing that could be lost, and the peer's silence will wake it.
  if (resting_ && !turn_scheduled_ && raft_->IsLeader() && context_.elections != nullptr &&
      context_.batched_heartbeats->member_count() > 2 * context_.elections->limit()) {
    return;
  }
  if (slow_heartbeat_ && raft_->IsLeader()) {
    raft_->OnUnreachable(peer);
    if (!raft_->WaitsForSignsAndAbsentPeers()) ScheduleTurn();
    return;
  }
  Touch();
  raft_->OnUnreachable(peer);
  ScheduleTurn();
}

void Replica::Append(raft::EntryType type, Bytes payload, int32_t record_count,
                     Callback<Result<Proposed>> done, int64_t deadline_us, uint32_t payload_crc) {
  CHECK_EQ(record_count > 0, type == raft::EntryType::kRecords);
  if (const Status ready = CheckReadyLeader(); !ready.ok()) return done(ready.error());
  // Followers may commit without this disk, and faster than it writes.
  if (type == raft::EntryType::kRecords && context_.backlog.IsFull()) {
    return done(
        Error{ErrorCode::kThrottled, "too many writes wait for this node's disk; try again"});
  }
  Touch();
  const int64_t base_offset = next_offset_;
  const size_t bytes = payload.size();
  const Result<raft::Position> position = raft_->Propose({.type = type,
                                                          .base_offset = base_offset,
                                                          .record_count = record_count,
                                                          .payload = std::move(payload),
                                                          .payload_crc = payload_crc});
  ScheduleTurn();
  if (!position.ok()) return done(position.error());
  next_offset_ += record_count;
  if (type == raft::EntryType::kRecords) {
    ++counters_.appended_batches;
    counters_.appended_records += static_cast<uint64_t>(record_count);
    counters_.appended_bytes += bytes;
  }
  const int64_t latest_us = context_.executor.NowUs() + options_.proposal_timeout_us;
  deadline_us = deadline_us == 0 ? latest_us : std::min(deadline_us, latest_us);
  // On a grid: what came together is looked through once.
  deadline_us += kDeadlineGridUs - deadline_us % kDeadlineGridUs;
  proposals_.Add({*position, base_offset}, deadline_us, std::move(done));
}

int64_t Replica::log_end_offset() const { return log_end_offset_; }

void Replica::ProposeMembership(const raft::MembershipTarget& target,
                                Callback<Result<Proposed>> done) {
  if (const Status ready = CheckReadyLeader(); !ready.ok()) return done(ready.error());
  Touch();
  const Result<raft::Position> position = raft_->ProposeMembership(target);
  ScheduleTurn();
  if (!position.ok()) return done(position.error());
  proposals_.Add({*position, next_offset_},
                 context_.executor.NowUs() + options_.proposal_timeout_us, std::move(done));
}

Status Replica::TransferLeadership(NodeId to) {
  TRY(CheckRunning());
  Touch();
  const Status status = raft_->TransferLeadership(to);
  ScheduleTurn();
  return status;
}

void Replica::ReadBarrier(Callback<Status> done) {
  if (const Status ready = CheckReadyLeader(); !ready.ok()) return done(ready);
  reads_.Add(std::move(done));
  ScheduleTurn();
}

void Replica::ReadOffset(int64_t offset, size_t max_bytes,
                         Callback<Result<std::vector<raft::Entry>>> done) {
  if (const Status running = CheckRunning(); !running.ok()) return done(running.error());
  const raft::Index last = applied_state_.applied;
  std::vector<raft::Entry> entries = log_.OffsetInMemory(offset, last, max_bytes);
  if (!entries.empty()) return done(std::move(entries));
  log_.OffsetFromStore(offset, last, max_bytes, Reader(std::move(done)));
}

void Replica::FindTimestamp(int64_t timestamp_ms, Callback<Result<storage::OffsetAndTime>> done) {
  const raft::Index last = applied_state_.applied;
  WhenSynced(last,
             [this, last, timestamp_ms, done = std::move(done)](const Status& synced) mutable {
               if (!synced.ok()) return done(synced.error());
               context_.store.FindTimestamp(options_.group, timestamp_ms, last, context_.executor,
                                            Reader(std::move(done)));
             });
}

void Replica::WhenSynced(raft::Index index, Callback<Status> done) {
  if (const Status running = CheckRunning(); !running.ok()) return done(running);
  if (raft_->status().durable >= index) return done({});
  until_synced_.emplace_back(index, std::move(done));
}

size_t Replica::replay_bytes() const { return applied_state_.replay_bytes; }

void Replica::OnLogStartMoved() { ArmTrim(options_.trim_interval_us); }

raft::RaftStatus Replica::status() const {
  if (!raft_) return {};
  HearHeartbeats();
  return raft_->status();
}

ReplicaCounters Replica::counters() const {
  ReplicaCounters counters = counters_;
  if (raft_) {
    counters.elections_started += raft_->elections().started;
    counters.elections_won += raft_->elections().won;
  }
  return counters;
}

ReplicaVitals Replica::vitals() const {
  ReplicaVitals vitals{.leads = IsReadyLeader(),
                       .repairing = repairing_,
                       .replay_bytes = applied_state_.replay_bytes};
  if (phase_ != Phase::kRunning) return vitals;
  vitals.has_leader = raft_->leader().has_value();
  vitals.lag_entries = raft_->known_commit() - applied_state_.applied;
  return vitals;
}

void Replica::AddLagOfPeers(std::map<NodeId, PeerLag>& peers) const {
  if (!IsReadyLeader()) return;
  HearHeartbeats();  // of an idle group nothing else says who lives
  raft_->VisitPeers([&peers, commit = raft_->commit()](const raft::PeerStatus& peer) {
    const uint64_t lag = commit - std::min(peer.match, commit);
    const bool behind = peer.recently_active && lag > kCaughtUpEntries;
    peers[peer.node].Add({.replicas = 1,
                          .behind = behind ? 1U : 0U,
                          .unheard = peer.recently_active ? 0U : 1U,
                          .lag_entries = lag,
                          .max_lag_entries = lag});
  });
}

raft::MembershipAt Replica::committed_membership() const {
  if (!raft_) return {};
  return raft_->SnapshotAt(raft_->commit()).membership;
}

raft::Index Replica::applied() const { return applied_state_.applied; }
raft::Index Replica::machine_applied() const { return applied_state_.machine; }

StateMachine& Replica::machine() { return *machine_; }

}  // namespace jangada::server
