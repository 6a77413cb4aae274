#include "server/replication/replica.h"

#include <algorithm>

#include "base/log.h"
#include "server/replication/election_queue.h"
#include "server/replication/message_check.h"

namespace jangada::server {
namespace {

constexpr raft::Ticks kCoarseTicks = 10;     // the grid of far deadlines
constexpr int kReadiesPerTurn = 8;           // then other replicas of the shard have their turn
constexpr int64_t kDeadlineGridUs = 10'000;  // of proposals

}  // namespace

Replica::Replica(const ReplicaOptions& options, const ReplicaContext& context,
                 std::unique_ptr<StateMachine> machine, ReplicaObserver& observer)
    : core_(options, context),
      observer_(observer),
      machine_(std::move(machine)),
      writes_(options.group, context.executor, context.store, context.backlog,
              [this](const Error& error) { OnStoreError(error); }),
      log_(options.group, context.executor, context.store, context.cache),
      applier_(core_, *this, *this, log_, *machine_),
      checkpointer_(core_, *this, applier_, writes_),
      cleaning_(core_, *this, applier_, checkpointer_, writes_),
      cleaned_copies_(core_, *this, applier_, checkpointer_, cleaning_),
      replicator_(core_, *this, log_, checkpointer_, cleaning_, cleaned_copies_),
      repairer_(core_, *this, log_, applier_, checkpointer_, cleaning_, cleaned_copies_),
      campaigner_(core_, *this),
      heartbeats_(core_, *this) {}

Replica::~Replica() { core_.executor().Cancel(timer_); }

// ---- turns ----

void Replica::Touch() {
  heartbeats_.HearHeartbeats();
  const raft::Ticks now = core_.NowTicks();
  HearDisk(now);
  core_->Tick(now, /*may_campaign=*/false);
  if (core_->IsElectionDue() && campaigner_.AskToCampaign()) core_->Tick(now);
}

/// Where a write waits for long the disk is busy, or hangs: the store knows which.
void Replica::HearDisk(raft::Ticks now) {
  const std::optional<raft::Ticks> since = core_->WaitsForDiskSince();
  if (!since || now < *since + core_.options().raft.election_ticks) return;
  const auto writing = core_.TicksOf(core_.context().store.usage().writing_us);
  core_->HeardDisk(now - std::min(now, writing));
}

void Replica::ScheduleTurn() {
  if (turn_scheduled_) return;
  turn_scheduled_ = true;
  core_.executor().Defer(core_.InSession([this] {
    turn_scheduled_ = false;
    Turn();
  }));
}

void Replica::Turn() {
  if (!core_.running()) return;
  observer_.OnActivity(core_.group());
  Touch();
  repairer_.UpdateCore();
  AskForReads();
  for (int i = 0; i < kReadiesPerTurn && core_->HasReady(); ++i) {
    CarryOut(core_->TakeReady());
    if (!core_.running()) return;
  }
  applier_.Apply();
  if (!core_.running()) return;
  cleaning_.CleanIfDue();
  checkpointer_.TakeIfDue();
  if (core_->HasReady() || applier_.HasMore() || reads_.HasUnasked()) {
    core_.executor().Post(core_.InSession([this] { ScheduleTurn(); }));
  }
  heartbeats_.ReportState(role_.role);
  ArmTimer();
}

/// One timer, lazily armed: when something becomes due later than it was, the timer fires for
/// nothing. None where the batched heartbeats will say when there is something to do.
void Replica::ArmTimer() {
  std::optional<int64_t> due_us = proposals_.next_deadline_us();
  if (core_.running()) {
    heartbeats_.ChoosePace();
    WatchLag();
    if (const auto core_us = CoreDueUs()) due_us = due_us ? std::min(*due_us, *core_us) : *core_us;
  }
  if (!due_us && heartbeats_.resting()) core_.executor().Cancel(std::exchange(timer_, 0));
  if (!due_us || (timer_ != 0 && timer_at_us_ <= *due_us)) return;
  core_.executor().Cancel(timer_);
  timer_at_us_ = *due_us;
  const int64_t delay_us = std::max<int64_t>(0, *due_us - core_.executor().NowUs());
  timer_ = core_.executor().After(delay_us, core_.InSession([this] { OnTimer(); }));
}

/// When the core wants to be called, by the shard's clock; nullopt: a message will tell.
std::optional<int64_t> Replica::CoreDueUs() const {
  raft::Ticks due = heartbeats_.slow_heartbeat().value_or(core_->NextDue());
  if (due == raft::kNever || heartbeats_.resting() || campaigner_.WaitsToCampaign())
    return std::nullopt;
  // Thousands of followers wait for leaders that live: far deadlines fire early, on a grid that
  // they share, and by then have mostly moved. A real one is then waited for to the tick.
  if (due > core_.NowTicks() + kCoarseTicks) due -= due % kCoarseTicks;
  const int64_t tick_us = static_cast<int64_t>(due) * core_.options().tick_us;
  if (core_.context().batched_heartbeats == nullptr) return tick_us;
  return core_.context().batched_heartbeats->clock().ToExecutorUs(tick_us);
}

void Replica::OnTimer() {
  timer_ = 0;
  proposals_.OnTime(core_.executor().NowUs());
  if (core_.running()) return LookAround();
  if (core_.phase() == Phase::kReloading)
    ArmTimer();  // producers are answered in time all the same
}

/// Mostly the leader was heard, or every follower: no turn for the thousands of them.
void Replica::LookAround() {
  Touch();
  if (core_->HasReady()) return ScheduleTurn();
  ArmTimer();
}

void Replica::WatchLag() {
  if (!IsReadyLeader()) return replicator_.ForgetLag();
  if (replicator_.WatchLag(heartbeats_.resting())) {
    observer_.OnLagging(core_.group(), core_->term(), replicator_.lagging());
  }
}

void Replica::AskForReads() {
  if (!reads_.HasUnasked()) return;
  const Result<uint64_t> id = core_->ReadIndex();
  if (id.ok()) {
    reads_.Asked(*id);
  } else {
    reads_.Refused(id.error());
  }
}

// ---- who may serve ----

Error Replica::ShuttingDown() {
  return {ErrorCode::kShuttingDown, "this node is shutting down; try another one"};
}

Error Replica::NotLeader() const {
  std::string message = "this node does not lead group " + std::to_string(core_.group().value());
  message += role_.leader ? "; node " + std::to_string(role_.leader->value()) + " does"
                          : " and does not know who does; try again shortly";
  return {ErrorCode::kNotLeader, std::move(message)};
}

Status Replica::CheckRunning() const {
  if (core_.phase() == Phase::kStopped || core_.phase() == Phase::kNew) return ShuttingDown();
  if (core_.phase() == Phase::kReloading) return NotLeader();
  return Status();
}

bool Replica::IsReadyLeader() const {
  return core_.running() && core_->IsLeader() && ready_term_ != 0 && ready_term_ == core_->term();
}

int64_t Replica::RecentPauseUs() const {
  const BatchedHeartbeats* batched = core_.context().batched_heartbeats;
  if (batched == nullptr || !core_.has_raft()) return 0;
  // Answers from before the pause arrive after it, and keep the leader for one more timeout.
  const auto ticks = static_cast<int64_t>(2 * core_.options().raft.election_ticks);
  const int64_t span_us = ticks * core_.options().tick_us;
  // A leader that waits for answers on a congested link learns as late of a successor.
  int64_t backlog_us = 0;
  const int64_t now_us = batched->clock().NowUs();
  core_->VisitPeers([&](const raft::PeerStatus& peer) {
    const std::optional<LateAcknowledgement> late = batched->Backlog(core_.group(), peer.node);
    if (late && now_us - late->at_us < span_us) {
      backlog_us = std::max(backlog_us, now_us - late->delivered_us);
    }
  });
  return batched->clock().MissedWithinUs(span_us) + backlog_us;
}

Status Replica::CheckReadyLeader() const {
  TRY(CheckRunning());
  if (!core_->IsLeader()) return NotLeader();
  if (!IsReadyLeader()) {
    return Error{ErrorCode::kUnavailable, "this node was just elected leader of group " +
                                              std::to_string(core_.group().value()) +
                                              " and is about to serve; try again shortly"};
  }
  return Status();
}

// ---- the public face ----

void Replica::Step(raft::Message message) {
  if (!core_.running()) return;
  if (const Status sane = CheckMessage(message); !sane.ok()) {
    log::Warn("dropped a broken message group={} from={} reason=\"{}\"", core_.group().value(),
              message.from.value(), sane.error().message);
    return;
  }
  // As if the network had lost it: its sender tries again, and no vote has to wait behind records
  // that the store refuses, or behind more of them than it can write soon.
  const ReplicaContext& context = core_.context();
  if (BringsRecords(message) &&
      (context.backlog.IsFull() || !context.store.usage().accepts_records)) {
    return;
  }
  if (!cleaned_copies_.Admit(&message)) return;
  if (std::holds_alternative<raft::TimeoutNow>(message.body)) handed_over_term_ = message.term + 1;
  Touch();
  core_->Step(std::move(message));
  voter_probe_.OnMessage(*core_);
  // Answers to an idle leader's heartbeats change nothing: no turn for the thousands of them.
  if (core_->IsLeader() && !core_->HasReady() && !heartbeats_.resting() &&
      !heartbeats_.slow_heartbeat())
    return;
  ScheduleTurn();
}

void Replica::OnPeerUnreachable(NodeId peer) {
  if (!core_.running()) return;
  // Each failed dial says so again, to thousands of groups that have nothing to do about it.
  if (const auto leader = core_->leader(); leader && leader != peer && !core_->IsLeader()) return;
  // A leader that rests has sent nothing that could be lost, and the peer's silence will wake it.
  if (heartbeats_.resting() && !turn_scheduled_ && core_->IsLeader() &&
      core_.context().elections != nullptr &&
      core_.context().batched_heartbeats->member_count() > 2 * core_.context().elections->limit()) {
    return;
  }
  if (heartbeats_.slow_heartbeat() && core_->IsLeader()) {
    core_->OnUnreachable(peer);
    if (!core_->WaitsForSignsAndAbsentPeers()) ScheduleTurn();
    return;
  }
  Touch();
  core_->OnUnreachable(peer);
  ScheduleTurn();
}

void Replica::Append(raft::EntryType type, Bytes payload, int32_t record_count,
                     Callback<Result<Proposed>> done, int64_t deadline_us, uint32_t payload_crc) {
  const Result<Proposed> proposed = Propose(type, std::move(payload), record_count, payload_crc);
  if (!proposed.ok()) return done(proposed.error());
  AwaitCommit(*proposed, deadline_us, std::move(done));
}

Status Replica::TryAppend(raft::EntryType type, Bytes payload, int32_t record_count,
                          Callback<Result<Proposed>> done, int64_t deadline_us,
                          uint32_t payload_crc) {
  TRY_ASSIGN(const Proposed proposed, Propose(type, std::move(payload), record_count, payload_crc));
  AwaitCommit(proposed, deadline_us, std::move(done));
  return {};
}

Result<Proposed> Replica::Propose(raft::EntryType type, Bytes payload, int32_t record_count,
                                  uint32_t payload_crc) {
  CHECK_EQ(record_count > 0, type == raft::EntryType::kRecords);
  TRY(CheckReadyLeader());
  // Followers may commit without this disk, and faster than it writes.
  if (type == raft::EntryType::kRecords && core_.context().backlog.IsFull()) {
    return Error{ErrorCode::kThrottled, "too many writes wait for this node's disk; try again"};
  }
  Touch();
  const int64_t base_offset = next_offset_;
  const size_t bytes = payload.size();
  const Result<raft::Position> position = core_->Propose({.type = type,
                                                          .base_offset = base_offset,
                                                          .record_count = record_count,
                                                          .payload = std::move(payload),
                                                          .payload_crc = payload_crc});
  ScheduleTurn();
  if (!position.ok()) return position.error();
  next_offset_ += record_count;
  if (type == raft::EntryType::kRecords) {
    ++core_.counters().appended_batches;
    core_.counters().appended_records += static_cast<uint64_t>(record_count);
    core_.counters().appended_bytes += bytes;
  }
  return Proposed{*position, base_offset};
}

void Replica::AwaitCommit(const Proposed& proposed, int64_t deadline_us,
                          Callback<Result<Proposed>> done) {
  const int64_t latest_us = core_.executor().NowUs() + core_.options().proposal_timeout_us;
  deadline_us = deadline_us == 0 ? latest_us : std::min(deadline_us, latest_us);
  // On a grid: what came together is looked through once.
  deadline_us += kDeadlineGridUs - deadline_us % kDeadlineGridUs;
  proposals_.Add(proposed, deadline_us, std::move(done));
}

int64_t Replica::log_end_offset() const { return log_end_offset_; }

void Replica::ProposeMembership(const raft::MembershipTarget& target,
                                Callback<Result<Proposed>> done) {
  if (const Status ready = CheckReadyLeader(); !ready.ok()) return done(ready.error());
  if (target.voters.empty() ||
      std::ranges::is_permutation(target.voters, core_->membership().voters)) {
    return AppendMembership(target, std::move(done));
  }
  Touch();
  const auto timeout_us =
      static_cast<int64_t>(core_.options().raft.election_ticks) * core_.options().tick_us;
  voter_probe_.Start(*core_, target.voters, timeout_us,
                     [this, target, done = std::move(done)](const Status& answered) mutable {
                       if (!answered.ok()) return done(answered.error());
                       AppendMembership(target, std::move(done));
                     });
  ScheduleTurn();
}

void Replica::AppendMembership(const raft::MembershipTarget& target,
                               Callback<Result<Proposed>> done) {
  Touch();
  const Result<raft::Position> position = core_->ProposeMembership(target);
  ScheduleTurn();
  if (!position.ok()) return done(position.error());
  proposals_.Add({*position, next_offset_},
                 core_.executor().NowUs() + core_.options().proposal_timeout_us, std::move(done));
}

Status Replica::TransferLeadership(NodeId to) {
  TRY(CheckRunning());
  Touch();
  if (IsReadyLeader() && to != core_.options().raft.self) machine_->OnTransferBegins();
  const Status status = core_->TransferLeadership(to);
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
  const raft::Index last = applier_.state().applied;
  std::vector<raft::Entry> entries = log_.OffsetInMemory(offset, last, max_bytes);
  if (!entries.empty()) return done(std::move(entries));
  // Where the log starts inside a gap, a trim takes the whole gap.
  auto behind_trim = [this, alive = core_.session(), offset, max_bytes,
                      done = std::move(done)](Result<std::vector<raft::Entry>> read) mutable {
    if (!read.ok() && read.error().code == ErrorCode::kOffsetOutOfRange && !alive.expired() &&
        offset >= machine_->local_start_offset() && offset < checkpointer_.first_offset()) {
      return ReadOffset(checkpointer_.first_offset(), max_bytes, std::move(done));
    }
    done(std::move(read));
  };
  log_.OffsetFromStore(offset, last, max_bytes,
                       Reader<std::vector<raft::Entry>>(offset, std::move(behind_trim)));
}

void Replica::FindTimestamp(int64_t timestamp_ms, Callback<Result<storage::OffsetAndTime>> done) {
  const raft::Index last = applier_.state().applied;
  WhenSynced(last,
             [this, last, timestamp_ms, done = std::move(done)](const Status& synced) mutable {
               if (!synced.ok()) return done(synced.error());
               core_.context().store.FindTimestamp(core_.group(), timestamp_ms, last,
                                                   core_.executor(), Reader(-1, std::move(done)));
             });
}

void Replica::WhenSynced(raft::Index index, Callback<Status> done) {
  if (const Status running = CheckRunning(); !running.ok()) return done(running);
  if (core_->status().durable >= index) return done({});
  until_synced_.emplace_back(index, std::move(done));
}

size_t Replica::replay_bytes() const { return applier_.state().replay_bytes; }

raft::RaftStatus Replica::status() const {
  if (!core_.has_raft()) return {};
  heartbeats_.HearHeartbeats();
  return core_->status();
}

ReplicaVitals Replica::vitals() const {
  ReplicaVitals vitals{.leads = IsReadyLeader(),
                       .repairing = core_.repairing(),
                       .replay_bytes = applier_.state().replay_bytes};
  if (!core_.running()) return vitals;
  vitals.cleaning_pending_us = cleaning_.pending_us();
  vitals.last_cleaned_ms = cleaning_.mark().ended_ms;
  vitals.cleaning_failed = !cleaning_.report().failure.empty();
  vitals.has_leader = core_->leader().has_value();
  vitals.lag_entries = core_->known_commit() - applier_.state().applied;
  return vitals;
}

void Replica::AddLagOfPeers(std::map<NodeId, PeerLag>& peers) const {
  if (!IsReadyLeader()) return;
  heartbeats_.HearHeartbeats();  // of an idle group nothing else says who lives
  core_->VisitPeers([&peers, commit = core_->commit()](const raft::PeerStatus& peer) {
    const uint64_t lag = commit - std::min(peer.match, commit);
    const bool behind = peer.recently_active && lag > kSmallLagEntries;
    peers[peer.node].Add({.replicas = 1,
                          .behind = behind ? 1U : 0U,
                          .unheard = peer.recently_active ? 0U : 1U,
                          .lag_entries = lag,
                          .max_lag_entries = lag});
  });
}

raft::MembershipAt Replica::committed_membership() const {
  if (!core_.has_raft()) return {};
  return core_->SnapshotAt(core_->commit()).membership;
}

raft::Index Replica::applied() const { return applier_.state().applied; }
raft::Index Replica::machine_applied() const { return applier_.state().machine; }

StateMachine& Replica::machine() { return *machine_; }

}  // namespace jangada::server
