#include "server/replication/applier.h"

#include <algorithm>

#include "storage/entry_cache.h"

namespace jangada::server {
namespace {

// Of one turn; the rest waits for the next, so that a long log holds up no other group.
constexpr size_t kApplyEntries = 512;
constexpr size_t kApplyBytes = 4 << 20;
constexpr int64_t kReadersPeriodUs = 2'000'000;

}  // namespace

void Applier::Start(const AppliedState& state) {
  state_ = state;
  apply_to_ = state.applied;
  reading_ = false;
  readers_ = Readers::kNone;  // the timer of WatchReaders went with the last session
}

Status Applier::Install(const CheckpointState& contents, raft::Index last,
                        int64_t log_start_offset) {
  TRY(Adopt(contents, log_start_offset));
  state_.base = contents.base;
  state_.applied = last;
  state_.next_offset = contents.base.next_offset;
  state_.replay_bytes = 0;
  apply_to_ = std::max(apply_to_, last);
  return {};
}

// The checkpoint of another leader may cover less than this machine has: the state at hand is then
// the newer of two states of the same log.
Status Applier::Adopt(const CheckpointState& contents, int64_t log_start_offset) {
  if (contents.applied.index <= state_.machine) return {};
  TRY(machine_.RestoreState(contents.machine.view(), contents.next_offset, log_start_offset));
  state_.SetMachine(contents.applied, contents.next_offset);
  return {};
}

storage::Checkpoint Applier::CheckpointAtBase() const {
  return {.meta = state_.base.meta,
          .next_offset = state_.base.next_offset,
          .log_start_offset = machine_.log_start_offset(),
          .state = EncodeCheckpointState({.base = state_.base,
                                          .applied = {state_.machine, state_.machine_term},
                                          .next_offset = state_.machine_next_offset,
                                          .machine = machine_.EncodeState()})};
}

bool Applier::MustSkip() const {
  return state_.applied < state_.machine && machine_.clean_points().clean_point > 0;
}

void Applier::SkipToMachine() {
  state_.applied = state_.machine;
  state_.next_offset = state_.machine_next_offset;
  listener_.OnSkipped({state_.machine, state_.machine_term});
}

std::optional<storage::DamagedEntry> Applier::NextIfDamaged() const {
  auto entry = core_.context().store.damage().Find(core_.group(), state_.applied + 1);
  // The store may not have caught up with a truncation.
  if (entry && core_->TermAt(entry->position.index) != entry->position.term) entry.reset();
  return entry;
}

bool Applier::HasMore() const {
  if (state_.applied >= apply_to_ || reading_) return false;
  if (MustSkip()) return state_.machine <= apply_to_;
  const auto damaged = NextIfDamaged();
  return !damaged || (damaged->lost && !AwaitsOperator());  // else a repair schedules a turn
}

// The controller's records are never given up: without one, nodes might erase a topic's replicas.
bool Applier::AwaitsOperator() const {
  const auto damaged = NextIfDamaged();
  return damaged && damaged->lost && !damaged->is_batch() && core_.group() != kControllerGroup;
}

/// The state needs little of a record batch but its offsets, so the records behind a lost one are
/// served. Without a command it would be wrong.
void Applier::PassLost(const storage::DamagedEntry& entry) {
  // One that the scrubber has found just now is not lost yet: a peer may have a copy.
  if (!entry.lost || AwaitsOperator()) return;
  if (!entry.is_batch()) return driver_.Withhold(entry);
  ApplyOne({.index = entry.position.index,
            .term = entry.position.term,
            .type = raft::EntryType::kRecords,
            .base_offset = entry.base_offset,
            .record_count = static_cast<int32_t>(entry.end_offset - entry.base_offset)});
}

void Applier::Apply() {
  const raft::Index before = state_.applied;
  size_t left = kApplyEntries;
  while (HasMore() && left > 0) {
    if (MustSkip()) {
      SkipToMachine();
      if (!core_.running()) return;
      continue;
    }
    const raft::Index last = std::min(apply_to_, state_.applied + left);
    const std::vector<raft::Entry> entries = log_.InMemory({state_.applied + 1, last}, kApplyBytes);
    if (const auto lost = entries.empty() ? NextIfDamaged() : std::nullopt) {
      PassLost(*lost);
      if (!core_.running()) return;
      --left;
      continue;
    }
    if (entries.empty()) {
      ReadFromStore();
      break;
    }
    for (const raft::Entry& entry : entries) {
      ApplyOne(entry);
      if (!core_.running()) return;
    }
    left -= entries.size();
  }
  if (state_.applied != before) EndSlice();
}

void Applier::ReadFromStore() {
  reading_ = true;
  log_.FromStore({state_.applied + 1, apply_to_}, kApplyBytes,
                 core_.InSession([this](const auto& read) { OnRead(read); }));
}

void Applier::OnRead(const Result<std::vector<raft::Entry>>& read) {
  reading_ = false;
  if (!core_.running()) return;
  if (!read.ok()) {
    if (read.error().code != ErrorCode::kNotFound) driver_.OnStoreError(read.error());
    return driver_.ScheduleTurn();
  }
  const raft::Index before = state_.applied;
  for (const raft::Entry& entry : *read) {
    if (entry.index != state_.applied + 1 || MustSkip()) break;  // a checkpoint came in between
    ApplyOne(entry);
    if (!core_.running()) return;
  }
  if (state_.applied > before) {
    driver_.Touch();
    EndSlice();
  }
  driver_.ScheduleTurn();
}

void Applier::ApplyOne(const raft::Entry& entry) {
  CHECK_EQ(entry.index, state_.applied + 1);
  if (entry.index > state_.machine) {
    machine_.Apply(entry);
    // Placeholders may divide their offsets otherwise than a checkpoint among them knows.
    state_.SetMachine(entry.position(),
                      std::max(state_.machine_next_offset, entry.base_offset + entry.record_count));
  }
  state_.applied = entry.index;
  state_.next_offset = entry.base_offset + entry.record_count;
  state_.replay_bytes += entry.size();
  ++core_.counters().applied_entries;
  core_.counters().applied_bytes += entry.size();
  listener_.OnEntryApplied(entry);
}

void Applier::ExpectReaders() {
  if (readers_ == Readers::kNone) WatchReaders();
  readers_ = Readers::kLately;
}

void Applier::WatchReaders() {
  readers_ = Readers::kEarlier;
  auto look = [this] {
    if (readers_ == Readers::kLately) return WatchReaders();
    readers_ = Readers::kNone;
    if (core_.running() && !core_->IsLeader()) {
      core_.context().cache.Release(core_.group(), state_.applied);
    }
  };
  core_.executor().After(kReadersPeriodUs, core_.InSession(look));
}

void Applier::EndSlice() {
  // Most followers are not asked for applied entries, and theirs keep read buffers in memory.
  if (!core_->IsLeader() && readers_ == Readers::kNone) {
    core_.context().cache.Release(core_.group(), state_.applied);
  }
  core_->OnApplied(state_.applied);
  listener_.OnApplied(state_.applied);
}

}  // namespace jangada::server
