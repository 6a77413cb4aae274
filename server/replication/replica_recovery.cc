// Going on without a majority: what a replica does when an operator says that the others are lost
// for good. Nothing in Raft allows it, so it does not happen in the core: the store gets a
// membership in which this replica is alone, in a term above all others, as if a leader had
// appended it, and the replica starts again from there. One write, so that a crash leaves the old
// group or the new one.

#include <utility>

#include "base/log.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

Error NotAsSeen(std::string sentence) {
  return {ErrorCode::kFailedPrecondition, std::move(sentence) + ": make a new plan"};
}

Error Stopping() {
  return {ErrorCode::kShuttingDown,
          "this node is shutting down: start it again, then repeat what you did"};
}

/// The log goes on: what it holds is kept, and commits when this replica leads.
storage::GroupWrite GoOn(const storage::GroupState& state, const LoneContinuation& order,
                         const raft::Membership& alone, const std::optional<raft::Entry>& gap) {
  storage::GroupWrite write;
  if (gap) write.entries.push_back(*gap);
  write.entries.push_back({.index = (gap ? gap->index : state.last.index) + 1,
                           .term = order.term,
                           .type = raft::EntryType::kMembership,
                           .base_offset = gap ? gap->base_offset : state.end_offset,
                           .payload = raft::EncodeMembership(alone)});
  if (order.command) {
    write.entries.push_back({.index = write.entries.back().index + 1,
                             .term = order.term,
                             .type = raft::EntryType::kCommand,
                             .base_offset = write.entries.back().base_offset,
                             .payload = *order.command});
  }
  return write;
}

/// As if all before had been trimmed: whoever joins gets a checkpoint first, and with it the
/// offset.
storage::GroupWrite BeginAnew(const storage::GroupState& state, raft::Term term,
                              const raft::Membership& alone, int64_t offset) {
  const raft::Position base{state.last.index + 1, term};
  CheckpointState contents;
  contents.base.meta = {.last = base, .membership = {base.index, alone}};
  contents.base.next_offset = offset;
  contents.applied = base;
  contents.next_offset = offset;
  storage::GroupWrite write;
  write.install = {.checkpoint = {.meta = contents.base.meta,
                                  .next_offset = offset,
                                  .log_start_offset = offset,
                                  .state = EncodeCheckpointState(contents)}};
  return write;
}

}  // namespace

struct Replica::Recovery {
  LoneContinuation order;
  bool keep_machine = true;
  Callback<Status> done;
  Status outcome = {};  // of the write
};

/// Whoever ordered it is answered even if the replica is stopped or destroyed meanwhile.
template <class T>
Callback<T> Replica::NextStep(Recovery recovery, void (Replica::*step)(Recovery, T)) {
  return [this, alive = core_.session(), recovery = std::move(recovery), step](T result) mutable {
    if (alive.expired() || core_.phase() != Phase::kReloading) return recovery.done(Stopping());
    (this->*step)(std::move(recovery), std::move(result));
  };
}

Status Replica::CheckOrder(const LoneContinuation& order) const {
  const raft::RaftStatus now = core_->status();
  const std::string group = "group " + std::to_string(core_.group().value());
  if (now.leader) {  // perhaps it does not know yet that nobody follows
    return Error{ErrorCode::kUnavailable,
                 group + " is led by node " + std::to_string(now.leader->value()) +
                     ": if its majority is lost, that ends within seconds; else it needs no help"};
  }
  if (now.last != order.last) {
    return NotAsSeen("the log of " + group + " ends at entry " + std::to_string(now.last.index) +
                     " here, not at " + std::to_string(order.last.index));
  }
  if (now.term >= order.term) {
    return NotAsSeen(group + " has come to term " + std::to_string(now.term));
  }
  if (order.begin_at && *order.begin_at < log_end_offset_) {
    return NotAsSeen("this node holds records of " + group + " up to offset " +
                     std::to_string(log_end_offset_));
  }
  return {};
}

void Replica::ContinueAlone(const LoneContinuation& order, Callback<Status> done) {
  if (core_.phase() == Phase::kStopped) return done(Stopping());
  if (!core_.running()) {
    return done(Error{ErrorCode::kUnavailable, "this replica is just starting; try again shortly"});
  }
  Touch();
  if (core_->TermAt(order.last.index + 1) == order.term) return done({});  // ordered before
  if (const Status status = CheckOrder(order); !status.ok()) return done(status);
  log::Warn(
      "this replica continues as the only voter, as recovery requested group={} term={} last={} "
      "begins_at={}",
      core_.group().value(), order.term, order.last.index, order.begin_at.value_or(-1));
  // Of a damaged log a part is gone that the machine may have applied.
  Recovery recovery{.order = order,
                    .keep_machine = !core_.repairing() && !order.begin_at,
                    .done = std::move(done)};
  Pause(Error{ErrorCode::kUnavailable, "this replica is just starting again"});
  core_.context().store.Reload(core_.group(), core_.executor(),
                               NextStep(std::move(recovery), &Replica::OverruleMembers));
}

/// A replica that was catching up with a compacted log has the state of entries that it never got.
/// They are lost, and a gap takes their place.
Result<std::optional<raft::Entry>> Replica::GapToCheckpoint(const storage::GroupState& state,
                                                            raft::Term term) const {
  const std::optional<raft::Entry> none;
  if (!state.checkpoint) return none;
  TRY_ASSIGN(const CheckpointState stored, DecodeCheckpointState(state.checkpoint->state));
  if (stored.applied.index <= state.last.index) return none;
  TRY_ASSIGN(const CleanPoints points,
             machine_->CleanPointsIn(stored.machine.view(), stored.next_offset));
  if (points.clean_point == 0) return none;
  if (stored.next_offset < state.end_offset) {
    return Error{ErrorCode::kFailedPrecondition,
                 "this copy ends with records that were never committed; go on from another one"};
  }
  return std::optional(raft::Entry{.index = stored.applied.index,
                                   .term = term,
                                   .type = raft::EntryType::kGap,
                                   .base_offset = stored.next_offset,
                                   .span = stored.applied.index - state.last.index});
}

void Replica::OverruleMembers(Recovery recovery, Result<storage::GroupState> state) {
  if (!state.ok() && state.error().code == ErrorCode::kNotFound) {
    state = storage::GroupState{.group = core_.group()};
  }
  if (!state.ok()) return EndRecovery(std::move(recovery), state.error());
  LeaveOutWithheld(&*state);
  const LoneContinuation& order = recovery.order;
  if (state->last != order.last) {
    return EndRecovery(std::move(recovery), NotAsSeen("the log has just changed"));
  }
  const Result<std::optional<raft::Entry>> gap =
      order.begin_at ? std::optional<raft::Entry>() : GapToCheckpoint(*state, order.term);
  if (!gap.ok()) return EndRecovery(std::move(recovery), gap.error());
  if (gap->has_value()) recovery.keep_machine = false;
  const raft::Membership alone{
      .voters = {core_.options().raft.self}, .outgoing = {}, .learners = {}};
  storage::GroupWrite write = order.begin_at ? BeginAnew(*state, order.term, alone, *order.begin_at)
                                             : GoOn(*state, order, alone, *gap);
  write.group = core_.group();
  write.hard_state = raft::HardState{.term = order.term, .vote = core_.options().raft.self};
  must_mark_join_ = false;
  if (core_.repairing()) EndRepair(&write);
  if (order.begin_at) ForgetCleaning(&write);
  core_.context().store.Persist(std::move(write), core_.executor(),
                                NextStep(std::move(recovery), &Replica::EndRecovery));
}

void Replica::EndRecovery(Recovery recovery, Status outcome) {
  if (!outcome.ok() && outcome.error().code == ErrorCode::kIoError) {
    recovery.done(outcome);
    return OnStoreError(outcome.error());
  }
  if (outcome.ok()) withheld_.reset();
  recovery.outcome = std::move(outcome);
  core_.context().store.Reload(core_.group(), core_.executor(),
                               NextStep(std::move(recovery), &Replica::ReopenAfter));
}

void Replica::ReopenAfter(Recovery recovery, Result<storage::GroupState> state) {
  Reopen(std::move(state), recovery.keep_machine || !recovery.outcome.ok());
  campaigner_.CampaignUntilLed();
  recovery.done(recovery.outcome);
}

}  // namespace jangada::server
