#include "storage/damage_table.h"

#include <algorithm>
#include <iterator>

namespace jangada::storage {

bool DamageTable::Add(GroupId group, const DamagedEntry& entry) {
  const std::lock_guard lock(mutex_);
  const Key key(group, entry.position.index);
  if (const auto known = entries_.find(key); known != entries_.end()) {
    const bool lost = known->second.lost;
    known->second = entry;  // a neighbour that was repaired since tells more about it
    known->second.lost = lost;
    return false;
  }
  if (entries_.size() == kMaxEntries) Erase(std::prev(entries_.end()));
  entries_.emplace(key, entry).first->second.lost = false;
  size_ = entries_.size();
  ++totals_.found;
  return true;
}

DamageTable::Entries::iterator DamageTable::Erase(Entries::iterator entry) {
  if (entry->second.lost) --totals_.lost;
  --size_;
  return entries_.erase(entry);
}

void DamageTable::Remove(GroupId group, raft::IndexRange range) {
  if (empty()) return;
  const std::lock_guard lock(mutex_);
  auto entry = entries_.lower_bound({group, range.first});
  while (entry != entries_.end() && entry->first <= Key(group, range.last)) entry = Erase(entry);
}

void DamageTable::SetLost(GroupId group, raft::Index index, bool lost) {
  const std::lock_guard lock(mutex_);
  const auto entry = entries_.find({group, index});
  if (entry == entries_.end() || std::exchange(entry->second.lost, lost) == lost) return;
  totals_.lost = lost ? totals_.lost + 1 : totals_.lost - 1;
}

void DamageTable::CountRepaired(size_t entries, size_t bytes) {
  const std::lock_guard lock(mutex_);
  totals_.repaired += entries;
  totals_.repaired_bytes += bytes;
}

std::optional<DamagedEntry> DamageTable::Find(GroupId group, raft::Index index) const {
  const std::optional<DamagedEntry> entry = FindFrom(group, index);
  return entry && entry->position.index == index ? entry : std::nullopt;
}

std::optional<DamagedEntry> DamageTable::FindFrom(GroupId group, raft::Index index) const {
  if (empty()) return std::nullopt;
  const std::lock_guard lock(mutex_);
  const auto entry = entries_.lower_bound({group, index});
  if (entry == entries_.end() || entry->first.first != group) return std::nullopt;
  return entry->second;
}

std::optional<DamagedEntry> DamageTable::FindRun(GroupId group, int64_t offset) const {
  const std::lock_guard lock(mutex_);
  std::optional<DamagedEntry> run;
  for (auto at = entries_.lower_bound({group, 0}); at != entries_.end(); ++at) {
    const DamagedEntry& entry = at->second;
    if (at->first.first != group || entry.base_offset > (run ? run->end_offset : offset)) break;
    if (run && entry.lost != run->lost) break;
    if (run) {
      run->end_offset = entry.end_offset;
    } else if (entry.end_offset > offset) {
      run = entry;
    }
  }
  return run;
}

std::vector<DamagedEntry> DamageTable::Lost(GroupId group, int64_t from_offset,
                                            size_t max_entries) const {
  std::vector<DamagedEntry> lost;
  const std::lock_guard lock(mutex_);
  for (auto at = entries_.lower_bound({group, 0});
       at != entries_.end() && at->first.first == group && lost.size() < max_entries; ++at) {
    const DamagedEntry& entry = at->second;
    const bool is_wanted = entry.end_offset > from_offset || entry.base_offset == from_offset;
    if (entry.lost && is_wanted) lost.push_back(entry);
  }
  return lost;
}

size_t DamageTable::CountOf(GroupId group) const {
  const std::lock_guard lock(mutex_);
  return std::distance(entries_.lower_bound({group, 0}), entries_.upper_bound({group, UINT64_MAX}));
}

DamageTable::Totals DamageTable::totals() const {
  const std::lock_guard lock(mutex_);
  Totals totals = totals_;
  totals.damaged = entries_.size();
  return totals;
}

std::vector<DamageTable::Loss> DamageTable::Losses(size_t max_groups) const {
  const std::lock_guard lock(mutex_);
  std::vector<Loss> losses;
  if (totals_.lost == 0) return losses;
  for (const auto& [key, entry] : entries_) {
    if (!entry.lost) continue;
    if (losses.empty() || losses.back().group != key.first) {
      if (losses.size() == max_groups) break;
      losses.push_back({key.first, entry.base_offset, entry.base_offset, 0});
    }
    Loss& loss = losses.back();
    loss.records += entry.end_offset - std::max(entry.base_offset, loss.end_offset);
    loss.end_offset = entry.end_offset;
  }
  return losses;
}

}  // namespace jangada::storage
