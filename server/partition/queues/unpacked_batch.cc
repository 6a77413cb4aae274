#include "server/partition/queues/unpacked_batch.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "base/coding.h"
#include "server/partition/queues/due_dates.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/records.h"

namespace jangada::server::queues {
namespace {

constexpr size_t kMostKeptExpandedBytes = 4 << 20;

}  // namespace

Result<UnpackedBatch> UnpackedBatch::Of(const FetchedBatch& batch, bool hashes_keys) {
  const std::string_view stored = batch.bytes.view();
  TRY_ASSIGN(const storage::BatchHeader header, storage::ReadBatchHeader(stored));
  std::string buffer;
  TRY_ASSIGN(const std::string_view plain, storage::UnpackStored(stored, header, &buffer));
  UnpackedBatch unpacked;
  unpacked.base_offset_ = batch.base_offset;
  storage::RecordWalker walker(plain, header);
  for (;;) {
    TRY_ASSIGN(const storage::RecordView* record, walker.Next());
    if (!record) break;
    unpacked.places_.push_back(
        {record->offset_delta, static_cast<uint32_t>(plain.size() - walker.rest().size())});
    if (const int64_t due_ms = DueDateOf(*record); due_ms > 0) {
      unpacked.delayed_.push_back({batch.base_offset + record->offset_delta, due_ms});
    }
    if (!hashes_keys) continue;
    std::optional<KeyHash>& key = unpacked.keys_.emplace_back();
    if (record->key) key = std::hash<std::string_view>()(*record->key);
  }
  unpacked.was_compressed_ = header.compression() != Compression::kNone;
  if (!unpacked.was_compressed_) {
    unpacked.records_ = batch.bytes.Slice(storage::kBatchHeaderSize, plain.size());
  } else if (plain.size() <= kMostKeptExpandedBytes) {
    unpacked.records_ = Bytes(std::move(buffer));
  }
  return unpacked;
}

UnpackedBatch::Places::const_iterator UnpackedBatch::From(int64_t offset) const {
  return std::ranges::lower_bound(places_, offset - base_offset_, {}, &Place::delta);
}

OffsetRange UnpackedBatch::Filled(OffsetRange range) const {
  int64_t end = range.first;
  for (auto place = From(end); place != places_.end() && end < range.end; ++place, ++end) {
    if (base_offset_ + place->delta != end) break;
  }
  return {range.first, end};
}

OffsetRange UnpackedBatch::Hole(OffsetRange range) const {
  const auto place = From(range.first);
  return place == places_.end() ? range : range.Within({range.first, base_offset_ + place->delta});
}

std::optional<UnpackedBatch::Delayed> UnpackedBatch::FirstDelayed(OffsetRange range,
                                                                  int64_t date_ms) const {
  auto one = std::ranges::lower_bound(delayed_, range.first, {}, &Delayed::offset);
  for (; one != delayed_.end() && one->offset < range.end; ++one) {
    if (one->due_ms > date_ms) return *one;
  }
  return std::nullopt;
}

std::optional<KeyHash> UnpackedBatch::OrderKey(int64_t offset, bool heeds_due_dates) const {
  if (heeds_due_dates && FirstDelayed({offset, offset + 1}, 0)) return std::nullopt;
  return keys_.at(static_cast<size_t>(From(offset) - places_.begin()));
}

std::string_view UnpackedBatch::RecordsOf(OffsetRange range) const {
  const auto begin_of = [this](int64_t offset) {
    const auto place = From(offset);
    return place == places_.begin() ? 0 : std::prev(place)->end;
  };
  const size_t begin = begin_of(range.first);
  return records_.view().substr(begin, begin_of(range.end) - begin);
}

std::optional<size_t> UnpackedBatch::BytesOf(OffsetRange range) const {
  return records_.empty() ? std::nullopt : std::optional(RecordsOf(range).size());
}

Bytes UnpackedBatch::Slice(const FetchedBatch& batch, std::span<const OffsetRange> ranges) const {
  constexpr int16_t kCodecBits = 7;
  std::string slice(batch.bytes.view().substr(0, storage::kBatchHeaderSize));
  int64_t count = 0;
  for (const OffsetRange& range : ranges) {
    slice += RecordsOf(range);
    count += range.size();
  }
  char* const head = slice.data();
  const auto attributes = LoadBig<int16_t>(head + storage::kAttributesAt);
  StoreBig(head + storage::kAttributesAt, static_cast<int16_t>(attributes & ~kCodecBits));
  StoreBig(head + storage::kLastOffsetDeltaAt,
           static_cast<int32_t>(ranges.back().end - 1 - base_offset_));
  StoreBig(head + storage::kRecordCountAt, static_cast<int32_t>(count));
  return storage::Sealed(std::move(slice));
}

size_t UnpackedBatch::memory_bytes() const {
  return (was_compressed_ ? records_.size() : 0) + places_.size() * sizeof(Place) +
         delayed_.size() * sizeof(Delayed) + keys_.size() * sizeof(std::optional<KeyHash>);
}

}  // namespace jangada::server::queues
