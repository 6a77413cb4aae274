// How a replica starts and stops, and what it does when its store fails: a log that has lost its
// end is opened again in place and refilled by the leader (raft/repair.cc).
#include <algorithm>

#include "base/log.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

void AppendRuns(const std::vector<raft::TermRun>& runs, std::vector<raft::TermRun>* terms) {
  for (const raft::TermRun& run : runs) {
    if (terms->empty() || terms->back().term != run.term) terms->push_back(run);
  }
}

/// The store marks a replica that joins as it marks a damaged one. Unlike that, it has not been a
/// voter yet; unlike one whose group the disk has lost, it knows a term.
bool WasJoining(const storage::GroupState& state, const raft::Membership& bootstrap, NodeId self) {
  const auto names_voter = [self](const raft::MembershipAt& one) {
    return one.membership.IsVoter(self);
  };
  return state.damaged && state.forgot_votes && state.hard_state.term > 0 &&
         !bootstrap.IsVoter(self) && std::ranges::none_of(state.memberships, names_voter) &&
         !(state.checkpoint && names_voter(state.checkpoint->meta.membership));
}

}  // namespace

void Replica::NoteWhetherItJoins(const storage::GroupState& state,
                                 const raft::Membership& bootstrap) {
  // It may have been here before, have voted and acknowledged, and been erased when it was moved
  // away: with its vote a candidate that knows of none of that could win a second time.
  joining_ = state.IsEmpty() && bootstrap.IsEmpty();
  // So may one whose group the disk lost. The store's own mark of that may go before the first
  // write.
  const bool holds_nothing = state.last == raft::Position() && !state.checkpoint;
  must_mark_join_ = joining_ || (holds_nothing && state.damaged);
  if (core_.counters().damage_found == 0 && WasJoining(state, bootstrap, core_.options().raft.self))
    joining_ = true;
}

Status Replica::Open(const storage::GroupState& state, const raft::Membership& bootstrap,
                     bool keep_machine) {
  NoteWhetherItJoins(state, bootstrap);
  const bool is_damaged = state.damaged && !joining_;
  AppliedState next;
  raft::Position covered;  // of the checkpoint
  if (state.checkpoint) {
    TRY_ASSIGN(const CheckpointState stored, DecodeCheckpointState(state.checkpoint->state));
    next.base = stored.base;
    covered = stored.applied;
    next.SetMachine(covered, stored.next_offset);
    next.next_offset = stored.next_offset;
    if (!keep_machine) {
      TRY(machine_->RestoreState(stored.machine.view(), stored.next_offset,
                                 state.checkpoint->log_start_offset));
    }
  } else {
    next.base.meta.membership.membership = bootstrap;
    if (!keep_machine) TRY(machine_->RestoreState({}, 0, 0));
  }
  if (const AppliedState& kept = applier_.state(); keep_machine && kept.machine > next.machine) {
    next.SetMachine({kept.machine, kept.machine_term}, kept.machine_next_offset);
  }

  const raft::Position base = next.base.meta.last;
  const bool holds_entries = state.last.index > base.index;
  if (holds_entries && state.first_index != base.index + 1) {
    return Error{ErrorCode::kDataCorrupt,
                 "the log of group " + std::to_string(core_.group().value()) + " begins at " +
                     std::to_string(state.first_index) + " but its checkpoint says " +
                     std::to_string(base.index + 1) +
                     "; keep its directory, and see docs/operate/incidents.md"};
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
    AppendRuns(state.terms, &restored.terms);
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
  if (is_damaged) ++core_.counters().damage_found;
  applier_.Start(next);
  log_end_offset_ = holds_entries ? state.end_offset : next.base.next_offset;
  core_.Run(std::move(restored));
  if (is_damaged) observer_.OnRepair(core_.group(), RepairEvent::kBegan);
  heartbeats_.Join();
  checkpointer_.OnStart(covered.index);
  cleaning_.Reset(state.damaged ? storage::CleanedMark() : state.cleaned);
  repairer_.OnDamage();
  ScheduleTurn();
  return Status();
}

void Replica::BootstrapGroup() {
  checkpointer_.WriteFirst({.joins = std::exchange(must_mark_join_, false)});
}

void Replica::CancelTimers() {
  core_.executor().Cancel(std::exchange(timer_, 0));
  checkpointer_.CancelTrim();
  cleaning_.Cancel();
  repairer_.Cancel();
  campaigner_.Cancel();
}

void Replica::StopWork() {
  const bool led = role_.role == raft::Role::kLeader;
  core_.Stop();
  role_.role = raft::Role::kFollower;
  ready_term_ = 0;
  CancelTimers();
  heartbeats_.Leave();
  if (led) machine_->OnLeadershipLost();
  proposals_.FailAll(ShuttingDown());
  reads_.FailAll(ShuttingDown());
  voter_probe_.Finish(ShuttingDown());
  for (auto& [index, done] : std::exchange(until_synced_, {})) done(ShuttingDown());
  checkpointer_.EndCheckpoint(ShuttingDown());
}

Status Replica::Start(const storage::GroupState& state, const raft::Membership& bootstrap) {
  CHECK(core_.phase() == Phase::kNew);
  TRY(Open(state, bootstrap, /*keep_machine=*/false));
  if (state.damaged && !joining_) {
    log::Warn("replica is damaged and will be repaired from its peers group={} last={}",
              core_.group().value(), state.last.index);
  }
  const bool is_new = !state.checkpoint && !bootstrap.IsEmpty();
  if (is_new) BootstrapGroup();
  const raft::Membership& membership = core_->status().membership.membership;
  const bool alone =
      membership.voters == std::vector{core_.options().raft.self} && !membership.IsJoint();
  if (alone || (is_new && core_.options().preferred)) {
    campaigner_.CampaignUntilLed();
  } else if (is_new) {
    campaigner_.WaitForPreferredLeader();
  }
  return Status();
}

void Replica::Stop(Callback<> done) {
  CHECK(core_.phase() != Phase::kNew);
  const bool may_checkpoint = checkpointer_.MayCheckpoint() && applier_.state().replay_bytes > 0;
  StopWork();
  if (may_checkpoint) checkpointer_.WriteLast();
  if (writes_.failed()) writes_.Reset();
  writes_.WhenIdle(core_.InSession(std::move(done)));
}

void Replica::Remove(Callback<Status> done) {
  CHECK(core_.phase() != Phase::kNew);
  StopWork();
  if (writes_.failed()) writes_.Reset();
  storage::GroupWrite write;
  write.erase = true;
  writes_.Push(std::move(write), core_.InSession([this, done = std::move(done)]() mutable {
    log_.Reset();
    done(Status());
  }));
}

// ---- the store failed ----

void Replica::OnStoreError(const Error& error) {
  if (core_.phase() == Phase::kStopped) {
    writes_.Reset();  // nobody waits for more
    if (error.code == ErrorCode::kIoError) observer_.OnFatal(core_.group(), error);
    return;
  }
  if (error.code == ErrorCode::kDataCorrupt) return repairer_.OnDamage();
  if (error.code == ErrorCode::kDiskFull) return OnDiskFull(error);
  log::Error("the store failed group={} reason=\"{}\"", core_.group().value(), error.message);
  StopWork();
  observer_.OnFatal(core_.group(), error);
}

void Replica::Withhold(const storage::DamagedEntry& entry) {
  const AppliedState& applied = applier_.state();
  withheld_ = Withheld{entry.type ? TrimPoint{entry.position.index, entry.base_offset}
                                  : TrimPoint{applied.applied + 1, applied.next_offset}};
  log::Error(
      "a damaged entry cannot be repaired in place; this replica stops voting until it is refilled "
      "group={} index={} withheld_from={}",
      core_.group().value(), entry.position.index, withheld_->from.first_index);
  StartAgain(Error{ErrorCode::kUnavailable, "this replica is damaged and is being refilled"});
}

void Replica::DropUncommitted(const storage::DamagedEntry& entry) {
  const bool needs_refill = withheld_ && withheld_->needs_refill;
  withheld_ = Withheld{{entry.position.index, entry.base_offset}, needs_refill};
  log::Warn(
      "a damaged entry was never committed; this replica goes on without it group={} index={}",
      core_.group().value(), entry.position.index);
  StartAgain(Error{ErrorCode::kUnavailable, "this replica is just starting again"});
}

void Replica::StartOver(OpenedCheckpoint opened) {
  log::Info("this replica was not there when its log was compacted, and is refilled group={}",
            core_.group().value());
  // The sender may never have met the voters that the group began with.
  raft::MembershipAt& members = opened.contents.base.meta.membership;
  const raft::MembershipAt& known = applier_.state().base.meta.membership;
  if (members.membership.IsEmpty() && known.index == 0) members = known;
  opened.checkpoint.meta = opened.contents.base.meta;
  opened.checkpoint.state = EncodeCheckpointState(opened.contents);
  storage::GroupWrite write{.group = core_.group(),
                            .joins = joining_ || must_mark_join_,
                            .install = storage::GroupWrite::Install{std::move(opened.checkpoint)},
                            .marks_damaged = true,
                            .cleaned = storage::CleanedMark()};
  Pause(Error{ErrorCode::kUnavailable, "this replica is being refilled"});
  auto on_written = core_.InSession([this](const Status& written) {
    if (core_.phase() != Phase::kReloading) return;
    if (!written.ok() && written.error().code == ErrorCode::kIoError) {
      return OnStoreError(written.error());
    }
    if (written.ok()) withheld_.reset();
    Reload(/*keep_machine=*/!written.ok());
  });
  core_.context().store.Persist(std::move(write), core_.executor(), std::move(on_written));
}

bool Replica::LeaveOutWithheld(storage::GroupState* state) const {
  if (!withheld_) return false;
  const raft::Index index = withheld_->from.first_index;
  // A write that was under way may have truncated or replaced the log.
  if (index < state->first_index || index > state->last.index) return false;
  std::erase_if(state->terms, [index](const auto& run) { return run.first_index >= index; });
  std::erase_if(state->memberships, [index](const auto& at) { return at.index >= index; });
  const raft::Position base = state->checkpoint ? state->checkpoint->meta.last : raft::Position();
  state->last = state->terms.empty() ? base : raft::Position{index - 1, state->terms.back().term};
  state->end_offset = withheld_->from.next_offset;
  state->damaged |= withheld_->needs_refill;
  return true;
}

/// Records that this replica had taken, but nobody was told of, are not written. It forgets them,
/// as a crash would have done: terms and votes must not wait behind them until there is room.
void Replica::OnDiskFull(const Error& error) {
  if (!core_.running()) return;
  log::Warn("no space for records; this replica starts again without them group={} reason=\"{}\"",
            core_.group().value(), error.message);
  StartAgain(error);
}

/// No call and no message reaches the core any more, until Reopen.
void Replica::Pause(const Error& error) {
  const bool led = role_.role == raft::Role::kLeader;
  core_.Pause();
  turn_scheduled_ = false;
  CancelTimers();
  role_ = {.role = raft::Role::kFollower, .term = role_.term, .leader = std::nullopt};
  ready_term_ = 0;
  heartbeats_.NoteChange();
  writes_.Reset();
  log_.Reset();
  if (led) OnLeadershipLost();
  observer_.OnRoleChange(core_.group(), role_, false);
  reads_.FailAll(NotLeader());
  checkpointer_.EndCheckpoint(error);
  for (auto& [index, done] : std::exchange(until_synced_, {})) done(NotLeader());
  ArmTimer();
}

/// With what the store holds. The machine stays: what it has applied was committed.
void Replica::StartAgain(const Error& error) {
  Pause(error);
  Reload(/*keep_machine=*/true);
}

void Replica::Reload(bool keep_machine) {
  auto reopen = core_.InSession([this, keep_machine](Result<storage::GroupState> state) {
    if (core_.phase() == Phase::kReloading) Reopen(std::move(state), keep_machine);
  });
  core_.context().store.Reload(core_.group(), core_.executor(), std::move(reopen));
}

void Replica::Reopen(Result<storage::GroupState> state, bool keep_machine) {
  if (!state.ok() && state.error().code == ErrorCode::kNotFound) {
    state = storage::GroupState{.group = core_.group()};  // its very first write was refused
  }
  if (!state.ok()) return OnStoreError(Error{ErrorCode::kIoError, state.error().message});
  if (!LeaveOutWithheld(&*state) && !state->damaged) withheld_.reset();
  // Where the log must be replayed from its beginning, the voters that the group began with may be
  // nowhere else than in what this replica still remembers.
  raft::Membership bootstrap;
  const raft::MembershipAt& base = applier_.state().base.meta.membership;
  if (base.index == 0) bootstrap = base.membership;
  const Status opened = Open(*state, bootstrap, keep_machine);
  if (!opened.ok()) return OnStoreError(Error{ErrorCode::kIoError, opened.error().message});
  if (!state->checkpoint && !bootstrap.IsEmpty()) BootstrapGroup();
}

}  // namespace jangada::server
