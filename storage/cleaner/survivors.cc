#include "storage/cleaner/survivors.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace jangada::storage {
namespace {

constexpr size_t kMaxFanIn = 64;
/// Linear probing is slow in a table that is fuller.
constexpr size_t kMaxFillPercent = 80;

/// The blocks of a merge hold an eighth of the table's slots.
MergeLimits MergeLimitsOf(size_t slots) {
  const size_t fan_in = std::clamp<size_t>(slots / 8, 2, kMaxFanIn);
  return {.block_items = slots / 8 / fan_in, .fan_in = fan_in};
}

}  // namespace

Survivors::Survivors(size_t slots, Scratch& scratch, const CancellationToken& cancelled)
    : table_(slots),
      key_runs_(scratch, MergeLimitsOf(slots), cancelled),
      max_kept_(slots * 3 / 4),
      kept_runs_(scratch, MergeLimitsOf(slots), cancelled) {
  CHECK_GE(slots, kMinSlots);
  CHECK_LE(slots, kMaxSlots);
  kept_.reserve(max_kept_);
}

/// In the order of the keys, so that a full table is almost sorted.
size_t Survivors::HomeOf(const KeyHash& key) const {
  constexpr int kHalf = 32;
  return (key.high >> kHalf) * table_.size() >> kHalf;
}

Status Survivors::Add(const KeyHash& key, const Survivor& record) {
  __builtin_prefetch(&table_[HomeOf(key)]);
  Slot& place = arriving_.at(added_++ % arriving_.size());
  const Packed packed = static_cast<Packed>(record.offset) << 1 | (record.is_tombstone ? 1 : 0);
  return Insert(std::exchange(place, {key, packed}));
}

Status Survivors::Insert(const Slot& slot) {
  if (slot.record == kFree) return {};
  size_t at = HomeOf(slot.key);
  while (table_[at].record != kFree && table_[at].key != slot.key) {
    if (++at == table_.size()) at = 0;
  }
  if (table_[at].record == kFree) ++used_;
  table_[at] = slot;
  return used_ * 100 < table_.size() * kMaxFillPercent ? Status() : SpillTable();
}

Status Survivors::AddKeyless(int64_t offset) { return Keep(static_cast<Packed>(offset) << 1); }

std::span<Survivors::Slot> Survivors::Gather() {
  const auto free = std::ranges::remove(table_, kFree, &Slot::record);
  return {table_.begin(), free.begin()};
}

Status Survivors::SpillTable() {
  const std::span<Slot> slots = Gather();
  std::ranges::sort(slots);
  TRY(key_runs_.Add(slots));
  std::ranges::fill(table_, Slot());
  used_ = 0;
  return {};
}

/// The slots of one key follow each other, and the newest is the last.
Status Survivors::MergeKeys() {
  TRY(SpillTable());
  table_ = std::vector<Slot>();
  TRY(key_runs_.BeginMerge());
  TRY_ASSIGN(std::optional<Slot> slot, key_runs_.Next());
  while (slot) {
    TRY_ASSIGN(const std::optional<Slot> next, key_runs_.Next());
    if (!next || next->key != slot->key) TRY(Keep(slot->record));
    slot = next;
  }
  key_runs_.Close();
  return {};
}

Status Survivors::Keep(Packed record) {
  kept_.push_back(record);
  return kept_.size() < max_kept_ ? Status() : SpillKept();
}

Status Survivors::SpillKept() {
  std::ranges::sort(kept_);
  TRY(kept_runs_.Add(kept_));
  kept_.clear();
  return {};
}

Status Survivors::Finish() {
  for (size_t i = 0; i < arriving_.size(); ++i) {
    TRY(Insert(arriving_.at((added_ + i) % arriving_.size())));
  }
  if (key_runs_.empty()) {
    for (const Slot& slot : Gather()) TRY(Keep(slot.record));
    table_ = std::vector<Slot>();
  } else {
    TRY(MergeKeys());
  }
  if (kept_runs_.empty()) {
    std::ranges::sort(kept_);
    return {};
  }
  TRY(SpillKept());
  kept_ = std::vector<Packed>();
  return kept_runs_.BeginMerge();
}

Result<std::optional<Survivor>> Survivors::Next() {
  TRY_ASSIGN(std::optional<Packed> record, kept_runs_.Next());
  if (next_kept_ < kept_.size()) record = kept_[next_kept_++];
  if (!record) return std::optional<Survivor>();
  return std::optional(
      Survivor{.offset = static_cast<int64_t>(*record >> 1), .is_tombstone = (*record & 1) != 0});
}

}  // namespace jangada::storage
