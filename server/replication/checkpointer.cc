#include "server/replication/checkpointer.h"

#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

constexpr int64_t kTrimTurns = 64;  // of groups that trim after their start

}  // namespace

/// Not while the machine is ahead of the log (the checkpoint would name an entry that is not
/// there) or met an entry that it cannot apply, nor while the log is being repaired, nor where a
/// checkpoint of the leader has replaced the core's log and is yet to be carried out here.
bool Checkpointer::CanCheckpoint() const {
  return !core_.repairing() && state().machine == state().applied &&
         machine().AppliedEverything() && core_->TermAt(state().base.meta.last.index).has_value();
}

bool Checkpointer::MayCheckpoint() const {
  return core_.running() && !checkpointing_ && CanCheckpoint();
}

void Checkpointer::WriteFirst(storage::GroupWrite write) {
  write.checkpoint = {.meta = state().base.meta,
                      .state = EncodeCheckpointState({state().base, {}, 0, {}})};
  writes_.Push(std::move(write), {});
}

/// A checkpoint under way may trim, and one of the leader may be about to replace the log: then the
/// base is not yet the one that this checkpoint must name.
bool Checkpointer::MayWriteAhead() const {
  return core_.running() && !checkpointing_ && machine().AppliedEverything() &&
         core_->TermAt(state().base.meta.last.index).has_value();
}

void Checkpointer::WriteAhead(Callback<> done) {
  covered_ = state().machine;
  writes_.Push({.joins = driver_.TakeJoinMark(), .checkpoint = applier_.CheckpointAtBase()},
               core_.InSession([this, done = std::move(done)]() mutable {
                 ++core_.counters().checkpoints_written;
                 if (done && core_.running()) done();
               }));
}

void Checkpointer::TakeIfDue() {
  if (state().replay_bytes >= core_.options().checkpoint_every_bytes && MayCheckpoint()) Take({});
}

/// The replica may have stopped before it trimmed. Thousands of groups that start take turns.
void Checkpointer::OnStart(raft::Index covered) {
  covered_ = covered;
  trimmed_to_ = 0;
  if (machine().local_start_offset() <= state().base.next_offset) return;
  const auto turn = static_cast<int64_t>(core_.group().value() % kTrimTurns);
  ArmTrim(core_.options().trim_interval_us * (kTrimTurns + turn) / kTrimTurns);
}

void Checkpointer::TrimTo(const TrimPoint& point, Callback<Status> done) {
  if (!done) done = [](const Status&) {};
  if (point.first_index <= state().base.meta.last.index + 1) return done({});
  if (!MayCheckpoint()) {
    return done(Error{ErrorCode::kUnavailable, "the replica is being refilled, or is busy"});
  }
  checkpointing_ = true;
  waiting_.push_back(std::move(done));
  WriteCheckpoint(point);
}

void Checkpointer::CancelTrim() { core_.executor().Cancel(std::exchange(trim_timer_, 0)); }

void Checkpointer::ArmTrim(int64_t delay_us) {
  if (!core_.running() || trim_timer_ != 0) return;
  trim_timer_ = core_.executor().After(delay_us, core_.InSession([this] {
    trim_timer_ = 0;
    if (!MayCheckpoint()) return ArmTrim(core_.options().trim_interval_us);
    Take({});
  }));
}

void Checkpointer::Take(Callback<Status> done) {
  if (checkpointing_) {
    if (done) waiting_.push_back(std::move(done));
    return;
  }
  if (!MayCheckpoint()) {
    if (done) done(Error{ErrorCode::kUnavailable, "the replica is being repaired or has stopped"});
    return;
  }
  checkpointing_ = true;
  if (done) waiting_.push_back(std::move(done));
  // A long log has many rows: they are read only if a record that some of them hold may go.
  const int64_t log_start = machine().local_start_offset();
  if (log_start <= state().base.next_offset || log_start >= state().next_offset) {
    return WriteTrimmedCheckpoint({});
  }
  core_.context().store.ReadSparse(
      core_.group(), core_.executor(),
      core_.InSession([this](const Result<std::vector<storage::SparseRow>>& rows) {
        if (!core_.running()) return;
        if (!rows.ok()) return EndCheckpoint(rows.error());
        if (!CanCheckpoint()) {  // a checkpoint was installed meanwhile, or is about to be
          return EndCheckpoint(
              Error{ErrorCode::kUnavailable, "the replica has just begun to be repaired"});
        }
        WriteTrimmedCheckpoint(*rows);
      }));
}

void Checkpointer::WriteTrimmedCheckpoint(const std::vector<storage::SparseRow>& rows) {
  WriteCheckpoint(ChooseTrim(rows, {.first_index = state().base.meta.last.index + 1,
                                    .applied = state().applied,
                                    .log_start_offset = machine().local_start_offset(),
                                    .next_offset = state().next_offset}));
}

/// REQUIRES: CanCheckpoint().
void Checkpointer::WriteCheckpoint(const std::optional<TrimPoint>& trim) {
  LogBase base = state().base;
  if (trim) {
    base.meta = core_->SnapshotAt(trim->first_index - 1);
    base.next_offset = trim->next_offset;
  }
  storage::Checkpoint checkpoint;
  checkpoint.meta = core_->SnapshotAt(state().applied);
  checkpoint.next_offset = state().next_offset;
  checkpoint.log_start_offset = machine().log_start_offset();
  checkpoint.state = EncodeCheckpointState(
      {base, checkpoint.meta.last, state().next_offset, machine().EncodeState()});
  log::Debug("writing a checkpoint group={} index={} trim_below={}", core_.group().value(),
             state().applied, trim ? trim->first_index : 0);
  storage::GroupWrite write;
  write.checkpoint = std::move(checkpoint);
  write.trim_below = trim ? trim->first_index : 0;
  applier_.OnCheckpoint();
  covered_ = state().applied;
  if (trim) trimmed_to_ = trim->next_offset;
  writes_.Push(std::move(write), core_.InSession([this, base, trimmed = trim.has_value()] {
    OnCheckpointDurable(base, trimmed);
  }));
}

void Checkpointer::OnCheckpointDurable(const LogBase& base, bool trimmed) {
  if (!core_.running()) return;
  ++core_.counters().checkpoints_written;
  // An install that came in between has a later base of its own.
  if (trimmed && base.meta.last.index > state().base.meta.last.index) {
    applier_.OnTrimmed(base);
    driver_.Touch();
    core_->OnTrimmed(base.meta, base.meta.last.index + 1);
    driver_.ScheduleTurn();
  }
  EndCheckpoint(Status());
}

void Checkpointer::EndCheckpoint(const Status& status) {
  checkpointing_ = false;
  for (Callback<Status>& done : std::exchange(waiting_, {})) done(status);
}

}  // namespace jangada::server
