#include "tests/storage/mem_log_store.h"

#include <algorithm>
#include <utility>

#include "storage/markers.h"
#include "storage/sparse_index.h"
#include "storage/timestamps.h"

namespace jangada::storage {
namespace {

/// Answers `done` on its own executor.
template <class T>
void Reply(Executor& reply_to, Callback<T> done, T answer) {
  reply_to.Post(
      [done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
}

Error NotHeld(raft::Index index) {
  return {ErrorCode::kNotFound,
          "entry " + std::to_string(index) + " was trimmed or is not yet on the disk"};
}

bool IsGap(const raft::Entry& entry) { return entry.type == raft::EntryType::kGap; }

int64_t EndOffset(const raft::Entry& entry) { return entry.base_offset + entry.record_count; }

}  // namespace

void MemLogStore::OnDisk(Callback<> task) {
  disk_.Post([this, life = life_.load(), task = std::move(task)]() mutable {
    if (life == life_) task();
  });
}

Result<std::vector<GroupState>> MemLogStore::Load() {
  std::vector<GroupState> states;
  for (auto& [id, group] : groups_) {
    NoteBytes(id);
    states.push_back(StateOf(id, group));
  }
  return states;
}

void MemLogStore::ForgetLostGroups(GroupId next, Executor& reply_to, Callback<Status> done) {
  OnDisk([this, next, &reply_to, done = std::move(done)]() mutable {
    lost_groups_ = false;
    {
      const std::lock_guard lock(view_mutex_);
      erased_below_ = std::max(erased_below_, next);
    }
    Reply(reply_to, std::move(done), Status());
  });
}

void MemLogStore::Reload(GroupId id, Executor& reply_to, Callback<Result<GroupState>> done) {
  OnDisk([this, id, &reply_to, done = std::move(done)]() mutable {
    const auto it = groups_.find(id);
    if (it == groups_.end()) {
      return Reply<Result<GroupState>>(
          reply_to, std::move(done),
          Error{ErrorCode::kNotFound,
                "the store holds nothing of group " + std::to_string(id.value())});
    }
    Reply<Result<GroupState>>(reply_to, std::move(done), StateOf(id, it->second));
  });
}

void MemLogStore::Persist(GroupWrite write, Executor& reply_to, Callback<Status> done) {
  OnDisk([this, write = std::move(write), &reply_to, done = std::move(done)]() mutable {
    const bool is_broken = write.chain && write.chain->is_broken;
    Status outcome = is_broken ? failed_.value_or(Error{ErrorCode::kDiskFull, "the disk was full"})
                               : Carry(write);
    if (write.chain && !outcome.ok()) write.chain->is_broken = true;
    Reply(reply_to, std::move(done), std::move(outcome));
  });
}

Status MemLogStore::Carry(GroupWrite& write) {
  const GroupId group = write.group;
  Status applied = Apply(write);
  NoteBytes(group);
  for (auto entry = damage_.FindFrom(group, 0); entry;) {
    const raft::Index index = entry->position.index;
    if (!groups_.contains(group) || !groups_.at(group).IsRotten(index))
      damage_.Remove(group, {index, index});
    entry = damage_.FindFrom(group, index + 1);
  }
  return applied;
}

int64_t MemLogStore::Group::OffsetOf(size_t at) const {
  if (!IsGap(entries[at])) return entries[at].base_offset;
  return at == 0 ? first_offset : EndOffset(entries[at - 1]);
}

void MemLogStore::SplitAt(Group* group, raft::Index index, int64_t offset) {
  const size_t at = group->CountBelow(index);
  if (at == group->entries.size() || group->entries[at].first_index() >= index) return;
  raft::Entry front = group->entries[at];
  if (group->rotten.contains(front.index)) group->rotten.insert(index - 1);
  front.span = index - front.first_index();
  front.index = index - 1;
  front.base_offset = offset < 0 ? group->OffsetOf(at) : offset;
  group->entries[at].span -= front.span;
  group->bytes += static_cast<int64_t>(front.size());
  group->entries.insert(group->entries.begin() + static_cast<long>(at), std::move(front));
}

void MemLogStore::Replace(GroupId id, raft::Entry entry) {
  Group& group = groups_.at(id);
  std::vector<raft::Entry>& entries = group.entries;
  if (entry.index < group.first || entry.index > group.last()) return;
  const raft::Entry& held = entries[group.CountBelow(entry.index)];
  const bool ends_in_damage = group.IsRotten(entry.index);
  if (held.term != entry.term || (IsGap(held) && !IsGap(entry) && !ends_in_damage)) return;
  const bool leaves_damage = ends_in_damage && held.index > entry.index;
  // Of a rotten gap only what is covered becomes sound.
  const raft::Index first = std::max(entry.first_index(), group.first);
  if (ends_in_damage) SplitAt(&group, entry.index + 1, EndOffset(entry));
  if (group.IsRotten(first)) SplitAt(&group, first, IsGap(entry) ? -1 : entry.base_offset);
  const auto begin = entries.begin() + static_cast<long>(group.CountBelow(first));
  const auto last = entries.begin() + static_cast<long>(group.CountBelow(entry.index));
  if (last->index > entry.index) entry = *last;
  entry.span = entry.index + 1 - begin->first_index();
  group.bytes += static_cast<int64_t>(entry.size());
  for (auto old = begin; old <= last; ++old) {
    CHECK(old->term == entry.term && (!IsGap(entry) || old->type != raft::EntryType::kMembership));
    group.bytes -= static_cast<int64_t>(old->size());
    group.rotten.erase(old->index);
  }
  const raft::Index next = entry.index + 1;
  *last = std::move(entry);
  entries.erase(begin, last);
  if (leaves_damage) NoteDamage(id, next);
}

std::vector<GroupId> MemLogStore::Groups() const {
  const std::lock_guard lock(view_mutex_);
  std::vector<GroupId> groups;
  for (const auto& [group, bytes] : bytes_) groups.push_back(group);
  return groups;
}

void MemLogStore::NoteBytes(GroupId id) {
  const auto group = groups_.find(id);
  const std::lock_guard lock(view_mutex_);
  if (const auto known = bytes_.find(id); known != bytes_.end()) held_bytes_ -= known->second;
  if (group == groups_.end()) {
    bytes_.erase(id);
  } else {
    bytes_[id] = group->second.bytes;
    held_bytes_ += group->second.bytes;
  }
}

std::optional<int64_t> MemLogStore::LogBytes(GroupId group) const {
  const std::lock_guard lock(view_mutex_);
  const auto found = bytes_.find(group);
  return found == bytes_.end() ? std::nullopt : std::optional(found->second);
}

bool MemLogStore::WasErased(GroupId group) const {
  const std::lock_guard lock(view_mutex_);
  return erased_.contains(group) || (group < erased_below_ && !bytes_.contains(group));
}

void MemLogStore::TruncateFrom(Group* group, raft::Index first) {
  const size_t count = group->CountBelow(first);
  CHECK(count == group->entries.size() || group->entries[count].first_index() == first);
  for (size_t i = count; i < group->entries.size(); ++i) {
    group->bytes -= static_cast<int64_t>(group->entries[i].size());
  }
  group->entries.resize(count);
  group->rotten.erase(group->rotten.lower_bound(first), group->rotten.end());
}

void MemLogStore::Append(Group* group, std::vector<raft::Entry> entries) {
  const raft::Entry& front = entries.front();
  const raft::Index first = front.first_index();
  CHECK_GE(first, group->first);
  CHECK_LE(first, group->last() + 1);
  if (group->IsRotten(first)) SplitAt(group, first, IsGap(front) ? -1 : front.base_offset);
  TruncateFrom(group, first);
  for (raft::Entry& entry : entries) {
    CHECK_EQ(entry.first_index(), group->last() + 1);
    CHECK_GE(entry.base_offset, 0);
    group->bytes += static_cast<int64_t>(entry.size());
    group->entries.push_back(std::move(entry));
  }
}

Status MemLogStore::Apply(GroupWrite& write) {
  if (failed_) return *failed_;
  if (next_failure_) {
    const Error error = *std::exchange(next_failure_, std::nullopt);
    if (error.code != ErrorCode::kDiskFull) failed_ = error;
    return error;
  }
  size_t record_bytes = 0;
  for (const raft::Entry& entry : write.entries) {
    if (HoldsProducedRecords(entry)) record_bytes += entry.size();
  }
  if (record_bytes > 0 && !space_.AdmitsRecords(record_bytes)) {
    return Error{ErrorCode::kDiskFull, "the disk is full; free some space"};
  }
  if (!write.replacements.empty()) {
    if (!groups_.contains(write.group)) return {};
    for (raft::Entry& entry : write.replacements) Replace(write.group, std::move(entry));
    return {};
  }
  if (write.erase) groups_.erase(write.group);
  if (write.erase && !write.hard_state && !write.install && write.entries.empty()) {
    const std::lock_guard lock(view_mutex_);
    erased_.insert(write.group);
    return {};
  }

  const auto [it, made] = groups_.try_emplace(write.group);
  Group& group = it->second;
  if (made) group.damaged = group.forgot_votes = lost_groups_ || write.joins;
  if (write.marks_damaged) group.damaged = true;
  if (write.hard_state) group.hard_state = *write.hard_state;
  if (write.install) {
    const raft::Index next = write.install->checkpoint.meta.last.index + 1;
    if (write.install->keep_suffix) {
      DropBefore(&group, next);
    } else {
      DropBefore(&group, group.last() + 1);
      group.first = next;
      group.first_offset = write.install->checkpoint.next_offset;
    }
    group.checkpoint = std::move(write.install->checkpoint);
  }
  if (!write.entries.empty()) Append(&group, std::move(write.entries));
  if (write.checkpoint) group.checkpoint = std::move(write.checkpoint);
  if (write.trim_below > group.first) {
    CHECK(group.checkpoint && group.checkpoint->meta.last.index + 1 >= write.trim_below);
    DropBefore(&group, write.trim_below);
  }
  if (write.clear_damaged) group.damaged = group.forgot_votes = false;
  if (write.cleaned) group.cleaned = *write.cleaned;
  return {};
}

void MemLogStore::DropBefore(Group* group, raft::Index first) {
  const size_t count = group->CountBelow(first);
  if (count > 0) group->first_offset = EndOffset(group->entries[count - 1]);
  for (size_t i = 0; i < count; ++i) {
    const auto bytes = static_cast<int64_t>(group->entries[i].size());
    group->bytes_before += bytes;
    group->bytes -= bytes;
    group->max_timestamp_before =
        std::max(group->max_timestamp_before, MaxTimestampMs(group->entries[i]));
  }
  group->entries.erase(group->entries.begin(), group->entries.begin() + static_cast<long>(count));
  group->first = first;
  if (!group->entries.empty())
    group->entries.front().span = group->entries.front().index + 1 - first;
  group->rotten.erase(group->rotten.begin(), group->rotten.lower_bound(first));
}

void MemLogStore::LoseTail(GroupId id, raft::Index first) {
  Group& group = groups_.at(id);
  CHECK(!group.checkpoint || group.checkpoint->meta.last.index < first);
  group.damaged = true;
  TruncateFrom(&group, first);
}

GroupState MemLogStore::StateOf(GroupId id, const Group& group) const {
  GroupState state;
  state.group = id;
  state.hard_state = group.hard_state;
  state.checkpoint = group.checkpoint;
  state.first_index = group.first;
  state.damaged = group.damaged;
  state.forgot_votes = group.forgot_votes;
  state.cleaned = group.cleaned;
  if (group.checkpoint) {
    state.last = group.checkpoint->meta.last;
    state.end_offset = group.checkpoint->next_offset;
  }
  for (const raft::Entry& entry : group.entries) {
    if (state.terms.empty() || state.terms.back().term != entry.term) {
      state.terms.push_back({entry.first_index(), entry.term});
    }
    if (entry.type == raft::EntryType::kMembership) {
      const auto membership = raft::DecodeMembership(entry.payload.view());
      CHECK(membership.has_value());
      state.memberships.push_back({entry.index, *membership});
    }
    state.last = entry.position();
    state.end_offset = entry.base_offset + entry.record_count;
  }
  return state;
}

void MemLogStore::Rot(GroupId id, raft::Index index) {
  Group& group = groups_.at(id);
  CHECK(index >= group.first && index <= group.last());
  group.rotten.insert(group.entries[group.CountBelow(index)].index);
}

void MemLogStore::LoseEverything() {
  groups_.clear();
  lost_groups_ = true;
  const std::lock_guard lock(view_mutex_);
  held_bytes_ = 0;
  bytes_.clear();
  erased_.clear();
  erased_below_ = {};
}

Error MemLogStore::NoteDamage(GroupId id, raft::Index index) {
  const Group& group = groups_.at(id);
  const size_t at = group.CountBelow(index);
  const raft::Entry& entry = group.entries[at];
  // A gap is nothing but its row.
  damage_.Add(id, {.position = {index, entry.term},
                   .type = IsGap(entry) ? std::nullopt : std::optional(entry.type),
                   .base_offset = group.OffsetOf(at),
                   .end_offset = EndOffset(entry),
                   .ends_exactly = index == entry.index});
  return {ErrorCode::kDataCorrupt, "entry " + std::to_string(index) + " is damaged"};
}

void MemLogStore::Verify(GroupId id, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
                         Callback<Result<Verified>> done) {
  OnDisk([this, id, range, max_bytes, &reply_to, done = std::move(done)]() mutable {
    Verified verified;
    if (groups_.contains(id)) {
      const Group& group = groups_.at(id);
      raft::Index index = std::max(range.first, group.first);
      while (index <= std::min(range.last, group.last()) && verified.bytes < max_bytes) {
        const raft::Entry& entry = group.entries[group.CountBelow(index)];
        verified.bytes += entry.size();
        if (group.IsRotten(index)) {
          NoteDamage(id, index);
          ++verified.damaged;
        }
        index = entry.index + 1;
      }
      verified.next = index > group.last() ? 0 : index;
    }
    Reply<Result<Verified>>(reply_to, std::move(done), verified);
  });
}

Result<std::vector<raft::Entry>> MemLogStore::Take(GroupId id, raft::IndexRange range,
                                                   size_t max_bytes, bool records_only) {
  const auto it = groups_.find(id);
  if (it == groups_.end()) return NotHeld(range.first);
  Group& group = it->second;
  if (range.first < group.first || range.first > group.last()) return NotHeld(range.first);
  std::vector<raft::Entry> found;
  size_t bytes = 0;
  for (raft::Index i = range.first; i <= std::min(range.last, group.last());) {
    if (group.IsRotten(i)) {
      if (!found.empty()) break;  // whoever asks for this one itself learns of it
      return NoteDamage(id, i);
    }
    raft::Entry entry = group.entries[group.CountBelow(i)];
    entry.span = entry.index + 1 - i;
    i = entry.index + 1;
    if (records_only && entry.type != raft::EntryType::kRecords) continue;
    bytes += entry.size();
    if (!found.empty() && bytes > max_bytes) break;
    found.push_back(std::move(entry));
  }
  return found;
}

void MemLogStore::Read(GroupId id, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
                       Callback<Result<std::vector<raft::Entry>>> done) {
  ++reads_;
  OnDisk([this, id, range, max_bytes, &reply_to, done = std::move(done)]() mutable {
    Reply(reply_to, std::move(done), Take(id, range, max_bytes, false));
  });
}

Result<std::vector<raft::Entry>> MemLogStore::TakeFromOffset(GroupId id, int64_t offset,
                                                             raft::Index last, size_t max_bytes) {
  const auto it = groups_.find(id);
  if (it == groups_.end()) return std::vector<raft::Entry>();
  const Group& group = it->second;
  const auto holder = std::ranges::upper_bound(group.entries, offset, {}, EndOffset);
  if (holder != group.entries.end() && group.OffsetOf(holder - group.entries.begin()) <= offset) {
    if (holder->first_index() > last) return std::vector<raft::Entry>();
    return Take(id, {holder->first_index(), last}, max_bytes, true);
  }
  if (offset >= StateOf(id, group).end_offset) return std::vector<raft::Entry>();
  return Error{ErrorCode::kOffsetOutOfRange,
               "offset " + std::to_string(offset) + " was trimmed; read from the log's start"};
}

void MemLogStore::ReadOffset(GroupId id, int64_t offset, raft::Index last, size_t max_bytes,
                             Executor& reply_to, Callback<Result<std::vector<raft::Entry>>> done) {
  ++reads_;
  OnDisk([this, id, offset, last, max_bytes, &reply_to, done = std::move(done)]() mutable {
    Reply(reply_to, std::move(done), TakeFromOffset(id, offset, last, max_bytes));
  });
}

void MemLogStore::FindTimestamp(GroupId id, int64_t timestamp_ms, raft::Index last,
                                Executor& reply_to, Callback<Result<OffsetAndTime>> done) {
  OnDisk([this, id, timestamp_ms, last, &reply_to, done = std::move(done)]() mutable {
    Result<OffsetAndTime> found = OffsetAndTime{};
    for (const raft::Entry& entry : groups_[id].entries) {
      if (entry.first_index() > last) break;
      if (groups_[id].rotten.contains(entry.index)) {
        found = NoteDamage(id, entry.first_index());
        break;
      }
      found = FirstRecordAtOrAfter(entry, timestamp_ms);
      if (!found.ok() || found->offset >= 0) break;
    }
    Reply(reply_to, std::move(done), std::move(found));
  });
}

std::vector<SparseRow> MemLogStore::SparseOf(const Group& group) const {
  std::vector<SparseRow> rows;
  int64_t bytes = group.bytes_before;
  int64_t max_timestamp = group.max_timestamp_before;
  for (size_t at = 0; at < group.entries.size(); ++at) {
    const raft::Entry& entry = group.entries[at];
    if (rows.empty() || bytes - rows.back().bytes_before >= kSparseBytes) {
      rows.push_back({group.OffsetOf(at), entry.first_index(), max_timestamp, bytes});
    }
    bytes += static_cast<int64_t>(entry.size());
    max_timestamp = std::max(max_timestamp, MaxTimestampMs(entry));
    rows.back().max_timestamp_ms = max_timestamp;
  }
  return rows;
}

void MemLogStore::ReadSparse(GroupId id, Executor& reply_to,
                             Callback<Result<std::vector<SparseRow>>> done) {
  auto read = [this, id, &reply_to, done = std::move(done)]() mutable {
    Reply<Result<std::vector<SparseRow>>>(reply_to, std::move(done), SparseOf(groups_[id]));
  };
  rows_pass_writes_ ? read() : OnDisk(std::move(read));
}

void MemLogStore::ReadAborted(GroupId id, int64_t offset, int64_t end_offset, Executor& reply_to,
                              Callback<Result<std::vector<AbortedTransaction>>> done) {
  auto read = [this, id, offset, end_offset, &reply_to, done = std::move(done)]() mutable {
    std::vector<AbortedTransaction> found;
    if (const auto group = groups_.find(id); group != groups_.end()) {
      const std::vector<raft::Entry>& entries = group->second.entries;
      auto entry = std::ranges::lower_bound(entries, offset, {}, &raft::Entry::base_offset);
      for (; entry != entries.end(); ++entry) {
        const std::optional<AbortedTransaction> aborted = AbortOf(*entry);
        if (!aborted) continue;
        if (aborted->first_offset < end_offset) found.push_back(*aborted);
        if (aborted->stable_offset >= end_offset) break;
      }
    }
    Reply<Result<std::vector<AbortedTransaction>>>(reply_to, std::move(done), std::move(found));
  };
  rows_pass_writes_ ? read() : OnDisk(std::move(read));
}

void MemLogStore::ReadCheckpoint(GroupId id, Executor& reply_to,
                                 Callback<Result<Checkpoint>> done) {
  OnDisk([this, id, &reply_to, done = std::move(done)]() mutable {
    const auto it = groups_.find(id);
    Result<Checkpoint> found = Error{ErrorCode::kNotFound, "no checkpoint yet"};
    if (it != groups_.end() && it->second.checkpoint) found = *it->second.checkpoint;
    Reply(reply_to, std::move(done), std::move(found));
  });
}

LogStore::Usage MemLogStore::usage() const { return space_.usage(); }

}  // namespace jangada::storage
