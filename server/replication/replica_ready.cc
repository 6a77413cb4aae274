// Carrying out a Ready: its groups state the only ordering rule there is (raft/ready.h). Messages
// and orders to send leave at once, in parallel with the write; what promises durability waits for
// it; committed entries are applied in bounded slices.

#include "base/log.h"
#include "server/replication/message_check.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

/// How long a replica that leads no more waits for the fate of what it proposed. A next leader
/// decides it within an election; without one nobody does, and what waits holds memory of the
/// APIs.
constexpr int64_t kOrphanedProposalsUs = 5'000'000;

}  // namespace

void Replica::CarryOut(raft::Ready ready) {
  if (ready.role_change) OnRoleChange(*ready.role_change);
  if (!core_.running()) return;
  storage::GroupWrite write;
  if (ready.install) InstallSnapshot(*ready.install, &write);
  if (!core_.running()) return;
  if (ready.repaired) EndRepair(&write);
  AssignOffsets(&ready.entries);
  log_.OnWriting(ready.entries, ready.number);
  Send(std::move(ready.messages));
  for (const raft::Replicate& order : ready.replicate) replicator_.ReplicateEntries(order);
  for (const raft::SendSnapshot& order : ready.snapshots) replicator_.ReplicateCheckpoint(order);
  Persist(&ready, std::move(write));
  if (!ready.committed.empty()) applier_.OnCommitted(ready.committed.last);
  for (const raft::ReadGrant& grant : ready.reads) reads_.OnGrant(grant, applier_.state().applied);
}

// ---- role ----

void Replica::OnRoleChange(const raft::RoleChange& change) {
  const bool led = role_.role == raft::Role::kLeader;
  const bool leads_on = led && change.role == raft::Role::kLeader && change.term == role_.term;
  if (led) {  // of a leadership that begins, BecomeReady tells
    log::Info("role changed group={} role={} term={} leader={}", core_.group().value(),
              raft::RoleName(change.role), change.term, change.leader ? change.leader->value() : 0);
  } else {
    log::Debug("role changed group={} role={} term={} leader={}", core_.group().value(),
               raft::RoleName(change.role), change.term,
               change.leader ? change.leader->value() : 0);
  }
  role_ = change;
  if (change.leader) campaigner_.Cancel();
  if (!leads_on) ready_term_ = 0;
  if (led && !leads_on) OnLeadershipLost();
  observer_.OnRoleChange(core_.group(), change, ready_term_ != 0);
}

void Replica::OnLeadershipLost() {
  proposals_.Hasten(core_.executor().NowUs() + kOrphanedProposalsUs);
  voter_probe_.Finish(NotLeader());
  machine_->OnLeadershipLost();
}

/// ARCHITECTURE.md, durability rule 3: an entry of this term is applied here, so everything that
/// earlier leaders acknowledged is too.
void Replica::BecomeReady() {
  ready_term_ = role_.term;
  next_offset_ = log_end_offset_;
  log::Info("leader is ready group={} term={} next_offset={}", core_.group().value(), ready_term_,
            next_offset_);
  machine_->OnLeaderReady(ready_term_);
  observer_.OnRoleChange(core_.group(), role_, true);
}

// ---- 1. what must be written ----

void Replica::InstallSnapshot(const raft::Ready::Install& install, storage::GroupWrite* write) {
  Result<OpenedCheckpoint> opened = OpenSnapshot(install.data);
  CHECK(opened.ok());  // Step let nothing else through
  CheckpointState& state = opened->contents;
  state.base.meta.membership = install.meta.membership;
  ++core_.counters().checkpoints_installed;
  log::Info("installing a checkpoint group={} log_begins_after={} applied_up_to={}",
            core_.group().value(), install.meta.last.index, state.applied.index);
  const Status installed =
      applier_.Install(state, install.meta.last.index, opened->checkpoint.log_start_offset);
  if (!installed.ok()) return OnStoreError(Error{ErrorCode::kIoError, installed.error().message});
  if (!install.keep_suffix) {
    log_.Reset();
    log_end_offset_ = state.base.next_offset;
    ForgetCleaning(write);
  }
  proposals_.OnInstalled(applier_.state().applied);
  // The members are the core's: it knows those that the group began with, whom the sender may
  // never have met.
  opened->checkpoint.meta = install.meta;
  opened->checkpoint.state = EncodeCheckpointState(state);
  checkpointer_.OnInstalling(state.applied.index);
  // The entries that stay may have been cleaned beyond the leader's checkpoint.
  if (machine_->clean_points().clean_point > 0) {
    opened->checkpoint = applier_.CheckpointAtBase();
    checkpointer_.OnInstalling(applier_.state().machine);
  }
  write->install = storage::GroupWrite::Install{std::move(opened->checkpoint), install.keep_suffix};
}

/// The core makes entries without records (no-op, membership) and knows no offsets; those that came
/// from a leader, or from Propose, have theirs.
void Replica::AssignOffsets(std::vector<raft::Entry>* entries) {
  for (raft::Entry& entry : *entries) {
    if (entry.base_offset == raft::kUnassignedOffset) entry.base_offset = log_end_offset_;
    log_end_offset_ = entry.base_offset + entry.record_count;
  }
}

/// The damage mark goes in the one write that keeps the vote of this term from being given again.
void Replica::EndRepair(storage::GroupWrite* write) {
  core_.EndRepair();
  write->clear_damaged = true;
  ForgetCleaning(write);
  heartbeats_.NoteChange();
  log::Info("log is in sync; this replica votes group={}", core_.group().value());
  if (!std::exchange(joining_, false)) observer_.OnRepair(core_.group(), RepairEvent::kEnded);
}

/// What is refilled comes from a member that may have cleaned less.
void Replica::ForgetCleaning(storage::GroupWrite* write) {
  cleaning_.Reset({});
  if (machine_->clean_points().clean_point > 0) write->cleaned = storage::CleanedMark();
}

void Replica::Persist(raft::Ready* ready, storage::GroupWrite write) {
  if (!ready->NeedsPersist()) return Send(std::move(ready->messages_after_persist));
  write.joins = std::exchange(must_mark_join_, false);
  write.hard_state = ready->hard_state;
  write.entries = std::move(ready->entries);
  if (withheld_ && (write.install || !write.entries.empty())) {
    write.marks_damaged = std::exchange(withheld_, std::nullopt)->needs_refill;
  }
  writes_.Push(std::move(write),
               core_.InSession([this, number = ready->number,
                                messages = std::move(ready->messages_after_persist)]() mutable {
                 OnPersisted(number, std::move(messages));
               }));
}

void Replica::OnPersisted(uint64_t number, std::vector<raft::Message> messages) {
  log_.OnSynced(number);
  if (!core_.running()) return;
  Touch();
  const bool was_ending_repair = core_->IsEndingRepair();
  core_->OnPersisted(number);
  if (was_ending_repair) heartbeats_.NoteChange();
  Send(std::move(messages));
  ScheduleTurn();
  if (until_synced_.empty()) return;
  const raft::Index durable = core_->status().durable;
  auto waiting = std::exchange(until_synced_, {});
  for (auto& [index, done] : waiting) {
    if (index <= durable) {
      done({});
    } else {
      until_synced_.emplace_back(index, std::move(done));
    }
  }
}

// ---- 2. what may leave now ----

void Replica::Send(std::vector<raft::Message> messages) {
  for (raft::Message& message : messages) {
    if (!heartbeats_.MaySend(message)) continue;
    core_.context().transport.Send(core_.group(), std::move(message));
  }
}

// ---- 4. what is committed ----

void Replica::OnEntryApplied(const raft::Entry& entry) {
  const bool of_my_term = role_.role == raft::Role::kLeader && entry.term == role_.term;
  if (of_my_term && ready_term_ == 0 && core_->IsLeader() && core_->term() == role_.term) {
    BecomeReady();
  }
  if (of_my_term && entry.type == raft::EntryType::kRecords) ++core_.counters().committed_batches;
  proposals_.OnApplied(entry.position());
}

/// A leader's first entry may be among them, if it took the state of a member that was quicker.
void Replica::OnSkipped(const raft::Position& last) {
  proposals_.OnInstalled(last.index);
  OnEntryApplied({.index = last.index, .term = last.term});
}

void Replica::OnApplied(raft::Index index) { reads_.OnApplied(index); }

}  // namespace jangada::server
