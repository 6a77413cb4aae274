#include "server/partition/queues/due_record_cache.h"

#include <utility>
#include <vector>

namespace jangada::server::queues {
namespace {

/// An entry is copied and unpacked on the shard, so it must be small.
constexpr int64_t kMostRecordsOfEntry = 20'000;
constexpr size_t kOverheadBytes = 512;

std::vector<OffsetRange> DueBy(int64_t date_ms, const DeliveryTable& table, OffsetRange offsets,
                               const UnpackedBatch& unpacked) {
  std::vector<OffsetRange> due;
  for (const DeliveryTable::Run& run : table.Within(offsets)) {
    const bool is_due = run.value.state == RecordState::kAvailable ||
                        (run.value.state == RecordState::kDelayed && run.value.until <= date_ms);
    const OffsetRange filled = is_due ? unpacked.Filled(run.offsets) : OffsetRange();
    if (!filled.empty()) due.push_back(filled);
  }
  return due;
}

}  // namespace

void DueRecordCache::Add(const KeptBatch& batch, const DeliveryTable& table, ClockReading now) {
  if (!batch.unpacked) return;
  if (const auto older = by_first_offset_.find(batch.offsets.first);
      older != by_first_offset_.end()) {
    Drop(older);
  }
  const std::vector<OffsetRange> due =
      DueBy(now.date_ms + kAheadMs, table, batch.offsets, *batch.unpacked);
  int64_t records = 0;
  size_t bytes = kOverheadBytes;
  for (const OffsetRange& range : due) {
    records += range.size();
    bytes += batch.unpacked->BytesOf(range).value_or(kMaxBytes);
  }
  if (due.empty() || records > kMostRecordsOfEntry || !HasRoom(bytes)) return;
  auto entry =
      std::make_shared<KeptBatch>(KeptBatch{.stored = batch.stored,
                                            .offsets = {batch.offsets.first, due.back().end},
                                            .records = static_cast<int32_t>(records),
                                            .is_partial = true});
  entry->stored.bytes = batch.unpacked->Slice(batch.stored, due);
  Result<UnpackedBatch> unpacked = UnpackedBatch::Of(entry->stored);
  if (!unpacked.ok()) return;
  bytes += unpacked->memory_bytes();
  entry->unpacked = *std::move(unpacked);
  by_first_offset_[batch.offsets.first] = {std::move(entry), bytes, now.us + (2'000 * kAheadMs)};
  bytes_ += bytes;
  memory_.kept_bytes += bytes;
}

/// Half of the memory for kept batches is left to the windows: a queue drops all its batches when
/// that memory is exceeded.
bool DueRecordCache::HasRoom(size_t bytes) const {
  return bytes_ + bytes <= kMaxBytes && memory_.kept_bytes + bytes <= memory_.max_kept_bytes() / 2;
}

std::optional<BatchWindow::Extent> DueRecordCache::Find(int64_t offset) const {
  const auto after = by_first_offset_.upper_bound(offset);
  if (after == by_first_offset_.begin()) return std::nullopt;
  const std::shared_ptr<KeptBatch>& batch = std::prev(after)->second.batch;
  const std::optional<UnpackedBatch>& unpacked = batch->unpacked;
  const OffsetRange held =
      unpacked ? unpacked->Filled({offset, batch->offsets.end}) : OffsetRange();
  if (held.empty()) return std::nullopt;
  return BatchWindow::Extent{held, batch};
}

void DueRecordCache::Expire(int64_t now_us) {
  for (auto one = by_first_offset_.begin(); one != by_first_offset_.end();) {
    one = one->second.expires_us <= now_us ? Drop(one) : std::next(one);
  }
}

void DueRecordCache::Clear() { Expire(INT64_MAX); }

DueRecordCache::Map::iterator DueRecordCache::Drop(Map::iterator entry) {
  bytes_ -= entry->second.bytes;
  memory_.kept_bytes -= entry->second.bytes;
  return by_first_offset_.erase(entry);
}

}  // namespace jangada::server::queues
