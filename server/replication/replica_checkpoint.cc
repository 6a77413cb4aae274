// Checkpoints and trims of one replica, and what it does when its store fails it. A checkpoint is
// written before, and with, the trim that it allows; a damaged log is opened again in place and
// repaired by the leader (raft/repair.cc).

#include <algorithm>

#include "base/log.h"
#include "server/replication/replica.h"

namespace jangada::server {

/// Not while the machine is ahead of the log (the checkpoint would name an entry that is not
/// there) or met an entry that it cannot apply, nor while the log is being repaired, nor where a
/// checkpoint of the leader has replaced the core's log and is yet to be carried out here.
bool Replica::CanCheckpoint() const {
  return !repairing_ && applied_state_.machine == applied_state_.applied &&
         machine_->AppliedEverything() &&
         raft_->TermAt(applied_state_.base.meta.last.index).has_value();
}

bool Replica::MayCheckpoint() const {
  return phase_ == Phase::kRunning && !checkpointing_ && CanCheckpoint();
}

/// The log's start has moved: what lies before it goes with a checkpoint, a while later.
void Replica::ArmTrim(int64_t delay_us) {
  if (phase_ != Phase::kRunning || trim_timer_ != 0) return;
  trim_timer_ = context_.executor.After(delay_us, InSession([this] {
                                          trim_timer_ = 0;
                                          if (!MayCheckpoint())
                                            return ArmTrim(options_.trim_interval_us);
                                          TakeCheckpoint({});
                                        }));
}

void Replica::TakeCheckpoint(Callback<Status> done) {
  if (checkpointing_) {
    if (done) until_checkpoint_.push_back(std::move(done));
    return;
  }
  if (!MayCheckpoint()) {
    if (done) done(Error{ErrorCode::kUnavailable, "the replica is being repaired or has stopped"});
    return;
  }
  checkpointing_ = true;
  if (done) until_checkpoint_.push_back(std::move(done));
  // A long log has many rows: they are read only if a record that some of them hold may go.
  const int64_t log_start = machine_->log_start_offset();
  if (log_start <= applied_state_.base.next_offset || log_start >= applied_state_.next_offset) {
    return WriteTrimmedCheckpoint({});
  }
  context_.store.ReadSparse(
      options_.group, context_.executor,
      InSession([this](const Result<std::vector<storage::SparseRow>>& rows) {
        if (phase_ != Phase::kRunning) return;
        if (!rows.ok()) return EndCheckpoint(rows.error());
        if (!CanCheckpoint()) {  // a checkpoint was installed meanwhile, or is about to be
          return EndCheckpoint(
              Error{ErrorCode::kUnavailable, "the replica has just begun to be repaired"});
        }
        WriteTrimmedCheckpoint(*rows);
      }));
}

void Replica::WriteTrimmedCheckpoint(const std::vector<storage::SparseRow>& rows) {
  WriteCheckpoint(ChooseTrim(rows, {.first_index = applied_state_.base.meta.last.index + 1,
                                    .applied = applied_state_.applied,
                                    .log_start_offset = machine_->log_start_offset(),
                                    .next_offset = applied_state_.next_offset}));
}

/// REQUIRES: applied_state_.machine == applied_state_.applied.
void Replica::WriteCheckpoint(const std::optional<TrimPoint>& trim) {
  LogBase base = applied_state_.base;
  if (trim) {
    base.meta = raft_->SnapshotAt(trim->first_index - 1);
    base.next_offset = trim->next_offset;
  }
  storage::Checkpoint checkpoint;
  checkpoint.meta = raft_->SnapshotAt(applied_state_.applied);
  checkpoint.next_offset = applied_state_.next_offset;
  checkpoint.log_start_offset = machine_->log_start_offset();
  checkpoint.state = EncodeCheckpointState(
      {base, checkpoint.meta.last, applied_state_.next_offset, machine_->EncodeState()});
  log::Debug("writing a checkpoint group={} index={} trim_below={}", options_.group.value(),
             applied_state_.applied, trim ? trim->first_index : 0);
  storage::GroupWrite write;
  write.checkpoint = std::move(checkpoint);
  write.trim_below = trim ? trim->first_index : 0;
  applied_state_.replay_bytes = 0;
  writes_.Push(std::move(write), InSession([this, base, trimmed = trim.has_value()] {
                 OnCheckpointDurable(base, trimmed);
               }));
}

void Replica::OnCheckpointDurable(const LogBase& base, bool trimmed) {
  if (phase_ != Phase::kRunning) return;
  ++counters_.checkpoints_written;
  // An install that came in between has a later base of its own.
  if (trimmed && base.meta.last.index > applied_state_.base.meta.last.index) {
    applied_state_.base = base;
    Touch();
    raft_->OnTrimmed(base.meta, base.meta.last.index + 1);
    ScheduleTurn();
  }
  EndCheckpoint(Status());
}

void Replica::EndCheckpoint(const Status& status) {
  checkpointing_ = false;
  for (Callback<Status>& done : std::exchange(until_checkpoint_, {})) done(status);
}

// ---- the store failed ----

void Replica::OnStoreError(const Error& error) {
  if (phase_ == Phase::kStopped) {
    writes_.Reset();  // nobody waits for more
    if (error.code == ErrorCode::kIoError) observer_.OnFatal(options_.group, error);
    return;
  }
  if (error.code == ErrorCode::kDataCorrupt) return OnDamaged(error);
  if (error.code == ErrorCode::kDiskFull) return OnDiskFull(error);
  log::Error("the store failed group={} reason=\"{}\"", options_.group.value(), error.message);
  StopWork();
  observer_.OnFatal(options_.group, error);
}

/// The store found a damaged entry, cut the log before it and takes no write until the group is
/// loaded again.
void Replica::OnDamaged(const Error& error) {
  if (phase_ != Phase::kRunning) return;
  log::Error(
      "log is damaged; this replica stops voting and is repaired from its peers group={} "
      "reason=\"{}\"",
      options_.group.value(), error.message);
  StartAgain(error);
}

/// Records that this replica had taken, but nobody was told of, are not written. It forgets them,
/// as a crash would have done: terms and votes must not wait behind them until there is room.
void Replica::OnDiskFull(const Error& error) {
  if (phase_ != Phase::kRunning) return;
  log::Warn("no space for records; this replica starts again without them group={} reason=\"{}\"",
            options_.group.value(), error.message);
  StartAgain(error);
}

/// No call and no message reaches the core any more, until Reopen.
void Replica::Pause(const Error& error) {
  const bool led = role_.role == raft::Role::kLeader;
  phase_ = Phase::kReloading;
  session_ = std::make_shared<bool>(true);
  turn_scheduled_ = false;
  reading_for_apply_ = false;
  for (Executor::TimerId* id : {&timer_, &trim_timer_, &campaign_timer_}) {
    context_.executor.Cancel(std::exchange(*id, 0));
  }
  role_ = {.role = raft::Role::kFollower, .term = role_.term, .leader = std::nullopt};
  ready_term_ = 0;
  if (context_.batched_heartbeats != nullptr)
    context_.batched_heartbeats->NoteChange(options_.group);
  writes_.Reset();
  log_.Reset();
  if (led) OnLeadershipLost();
  observer_.OnRoleChange(options_.group, role_, false);
  reads_.FailAll(NotLeader());
  EndCheckpoint(error);
  for (auto& [index, done] : std::exchange(until_synced_, {})) done(NotLeader());
  ArmTimer();
}

/// With what the store holds. The machine stays: what it has applied was committed.
void Replica::StartAgain(const Error& error) {
  Pause(error);
  context_.store.Reload(options_.group, context_.executor,
                        InSession([this](Result<storage::GroupState> state) {
                          if (phase_ == Phase::kReloading) Reopen(std::move(state));
                        }));
}

void Replica::Reopen(Result<storage::GroupState> state, bool keep_machine) {
  if (!state.ok() && state.error().code == ErrorCode::kNotFound) {
    state = storage::GroupState{.group = options_.group};  // its very first write was refused
  }
  if (!state.ok()) return OnStoreError(Error{ErrorCode::kIoError, state.error().message});
  // Where the log must be replayed from its beginning, the voters that the group began with may be
  // nowhere else than in what this replica still remembers.
  raft::Membership bootstrap;
  const raft::MembershipAt& base = applied_state_.base.meta.membership;
  if (base.index == 0) bootstrap = base.membership;
  DropCore();
  const Status opened = Open(*state, bootstrap, keep_machine);
  if (!opened.ok()) return OnStoreError(Error{ErrorCode::kIoError, opened.error().message});
  if (!state->checkpoint && !bootstrap.IsEmpty()) BootstrapGroup();
}

}  // namespace jangada::server
