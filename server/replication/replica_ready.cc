// Carrying out a Ready: its groups state the only ordering rule there is (raft/ready.h). Messages
// and orders to send leave at once, in parallel with the write; what promises durability waits for
// it; committed entries are applied in bounded slices.

#include <algorithm>

#include "base/log.h"
#include "server/replication/message_check.h"
#include "server/replication/replica.h"
#include "storage/entry_cache.h"

namespace jangada::server {
namespace {

// Of one turn; the rest waits for the next, so that a long log holds up no other group.
constexpr size_t kApplyEntries = 512;
constexpr size_t kApplyBytes = 4 << 20;

/// How long a replica that leads no more waits for the fate of what it proposed. A next leader
/// decides it within an election; without one nobody does, and what waits holds memory of the
/// APIs.
constexpr int64_t kOrphanedProposalsUs = 5'000'000;

}  // namespace

void Replica::CarryOut(raft::Ready ready) {
  if (ready.role_change) OnRoleChange(*ready.role_change);
  if (phase_ != Phase::kRunning) return;
  storage::GroupWrite write;
  if (ready.install) InstallSnapshot(*ready.install, &write);
  if (phase_ != Phase::kRunning) return;
  if (ready.repaired) EndRepair(&write);
  AssignOffsets(&ready.entries);
  log_.OnWriting(ready.entries, ready.number);
  Send(std::move(ready.messages));
  for (const raft::Replicate& order : ready.replicate) ReplicateEntries(order);
  for (const raft::SendSnapshot& order : ready.snapshots) ReplicateCheckpoint(order);
  Persist(&ready, std::move(write));
  if (!ready.committed.empty()) apply_to_ = ready.committed.last;
  for (const raft::ReadGrant& grant : ready.reads) reads_.OnGrant(grant, applied_state_.applied);
}

// ---- role ----

void Replica::OnRoleChange(const raft::RoleChange& change) {
  const bool led = role_.role == raft::Role::kLeader;
  const bool leads_on = led && change.role == raft::Role::kLeader && change.term == role_.term;
  if (led) {  // of a leadership that begins, BecomeReady tells
    log::Info("role changed group={} role={} term={} leader={}", options_.group.value(),
              raft::RoleName(change.role), change.term, change.leader ? change.leader->value() : 0);
  } else {
    log::Debug("role changed group={} role={} term={} leader={}", options_.group.value(),
               raft::RoleName(change.role), change.term,
               change.leader ? change.leader->value() : 0);
  }
  role_ = change;
  if (change.leader) context_.executor.Cancel(std::exchange(campaign_timer_, 0));
  if (!leads_on) ready_term_ = 0;
  if (led && !leads_on) OnLeadershipLost();
  observer_.OnRoleChange(options_.group, change, ready_term_ != 0);
}

void Replica::OnLeadershipLost() {
  proposals_.Hasten(context_.executor.NowUs() + kOrphanedProposalsUs);
  machine_->OnLeadershipLost();
}

/// ARCHITECTURE.md, durability rule 3: an entry of this term is applied here, so everything that
/// earlier leaders acknowledged is too.
void Replica::BecomeReady() {
  ready_term_ = role_.term;
  next_offset_ = log_end_offset_;
  log::Info("leader is ready group={} term={} next_offset={}", options_.group.value(), ready_term_,
            next_offset_);
  machine_->OnLeaderReady(ready_term_);
  observer_.OnRoleChange(options_.group, role_, true);
}

// ---- 1. what must be written ----

void Replica::InstallSnapshot(const raft::Ready::Install& install, storage::GroupWrite* write) {
  Result<OpenedCheckpoint> opened = OpenSnapshot(install.data);
  CHECK(opened.ok());  // Step let nothing else through
  CheckpointState& state = opened->contents;
  state.base.meta.membership = install.meta.membership;
  ++counters_.checkpoints_installed;
  log::Info("installing a checkpoint group={} log_begins_after={} applied_up_to={}",
            options_.group.value(), install.meta.last.index, state.applied.index);
  // The checkpoint of another leader may cover less than this machine has: the state at hand is
  // then the newer of two states of the same log.
  if (state.applied.index > applied_state_.machine) {
    const Status restored = machine_->RestoreState(state.machine.view(), state.next_offset,
                                                   opened->checkpoint.log_start_offset);
    if (!restored.ok()) return OnStoreError(Error{ErrorCode::kIoError, restored.error().message});
    applied_state_.machine = state.applied.index;
  }
  applied_state_.base = state.base;
  applied_state_.applied = install.meta.last.index;
  applied_state_.next_offset = state.base.next_offset;
  applied_state_.replay_bytes = 0;
  apply_to_ = std::max(apply_to_, applied_state_.applied);
  if (!install.keep_suffix) {
    log_.Reset();
    log_end_offset_ = state.base.next_offset;
  }
  proposals_.OnInstalled(applied_state_.applied);
  // The members are the core's: it knows those that the group began with, whom the sender may
  // never have met.
  opened->checkpoint.meta = install.meta;
  opened->checkpoint.state = EncodeCheckpointState(state);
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
  repairing_ = false;
  write->clear_damaged = true;
  if (context_.batched_heartbeats != nullptr)
    context_.batched_heartbeats->NoteChange(options_.group);
  log::Info("log is in sync; this replica votes group={}", options_.group.value());
  if (!std::exchange(joining_, false)) observer_.OnRepair(options_.group, RepairEvent::kEnded);
}

void Replica::Persist(raft::Ready* ready, storage::GroupWrite write) {
  if (!ready->NeedsPersist()) return Send(std::move(ready->messages_after_persist));
  write.joins = std::exchange(must_mark_join_, false);
  write.hard_state = ready->hard_state;
  write.entries = std::move(ready->entries);
  writes_.Push(std::move(write),
               InSession([this, number = ready->number,
                          messages = std::move(ready->messages_after_persist)]() mutable {
                 OnPersisted(number, std::move(messages));
               }));
}

void Replica::OnPersisted(uint64_t number, std::vector<raft::Message> messages) {
  log_.OnSynced(number);
  if (phase_ != Phase::kRunning) return;
  Touch();
  raft_->OnPersisted(number);
  Send(std::move(messages));
  ScheduleTurn();
  if (until_synced_.empty()) return;
  const raft::Index durable = raft_->status().durable;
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
    context_.transport.Send(options_.group, std::move(message));
  }
}

// ---- 4. what is committed ----

void Replica::Apply() {
  const raft::Index before = applied_state_.applied;
  size_t left = kApplyEntries;
  while (applied_state_.applied < apply_to_ && left > 0 && !reading_for_apply_) {
    const raft::Index last = std::min(apply_to_, applied_state_.applied + left);
    const std::vector<raft::Entry> entries =
        log_.InMemory({applied_state_.applied + 1, last}, kApplyBytes);
    if (entries.empty()) {
      ReadForApply();
      break;
    }
    for (const raft::Entry& entry : entries) {
      ApplyOne(entry);
      if (phase_ != Phase::kRunning) return;
    }
    left -= entries.size();
  }
  if (applied_state_.applied == before) return;
  // Only a leader is asked for applied entries, and a follower's keep read buffers in memory.
  if (!raft_->IsLeader()) context_.cache.Release(options_.group, applied_state_.applied);
  raft_->OnApplied(applied_state_.applied);
  reads_.OnApplied(applied_state_.applied);
}

void Replica::ReadForApply() {
  reading_for_apply_ = true;
  log_.FromStore({applied_state_.applied + 1, apply_to_}, kApplyBytes,
                 InSession([this](const Result<std::vector<raft::Entry>>& read) {
                   reading_for_apply_ = false;
                   if (phase_ != Phase::kRunning) return;
                   if (!read.ok()) {
                     if (read.error().code == ErrorCode::kNotFound) return ScheduleTurn();
                     return OnStoreError(read.error());
                   }
                   const raft::Index before = applied_state_.applied;
                   for (const raft::Entry& entry : *read) {
                     if (entry.index != applied_state_.applied + 1)
                       break;  // a checkpoint came in between
                     ApplyOne(entry);
                     if (phase_ != Phase::kRunning) return;
                   }
                   if (applied_state_.applied > before) {
                     Touch();
                     if (!raft_->IsLeader())
                       context_.cache.Release(options_.group, applied_state_.applied);
                     raft_->OnApplied(applied_state_.applied);
                     reads_.OnApplied(applied_state_.applied);
                   }
                   ScheduleTurn();
                 }));
}

void Replica::ApplyOne(const raft::Entry& entry) {
  CHECK_EQ(entry.index, applied_state_.applied + 1);
  if (entry.index > applied_state_.machine) {
    machine_->Apply(entry);
    applied_state_.machine = entry.index;
  }
  applied_state_.applied = entry.index;
  applied_state_.next_offset = entry.base_offset + entry.record_count;
  applied_state_.replay_bytes += entry.size();
  ++counters_.applied_entries;
  counters_.applied_bytes += entry.size();
  const bool of_my_term = role_.role == raft::Role::kLeader && entry.term == role_.term;
  if (of_my_term && ready_term_ == 0 && raft_->IsLeader() && raft_->term() == role_.term) {
    BecomeReady();
  }
  if (of_my_term && entry.type == raft::EntryType::kRecords) ++counters_.committed_batches;
  proposals_.OnApplied(entry.position());
}

}  // namespace jangada::server
