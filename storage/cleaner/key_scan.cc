#include "storage/cleaner/key_scan.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/record_batch/records.h"

namespace jangada::storage {
namespace {

/// The first offset of each aborted transaction, by its producer and the offset of its marker.
using AbortedRanges = std::map<std::pair<int64_t, int64_t>, int64_t>;

bool IsAborted(const AbortedRanges& ranges, const BatchHeader& header, int64_t offset) {
  if (!header.transactional()) return false;
  const auto next = ranges.lower_bound({header.producer_id, offset});
  return next != ranges.end() && next->first.first == header.producer_id && next->second <= offset;
}

Status ScanBatch(const raft::Entry& entry, const BatchHeader& header, int64_t clean_point,
                 KeyHasher* hasher, Survivors* survivors) {
  std::string buffer;
  TRY_ASSIGN(const std::string_view records, UnpackStored(entry.payload.view(), header, &buffer));
  RecordWalker walker(records, header);
  while (true) {
    TRY_ASSIGN(const RecordView* record, walker.Next());
    if (!record) return {};
    const int64_t offset = entry.base_offset + record->offset_delta;
    if (offset >= clean_point) return {};
    if (record->key) {
      const bool is_tombstone = !record->value.has_value();
      TRY(survivors->Add(hasher->Hash(*record->key), {offset, is_tombstone}));
    } else {
      TRY(survivors->AddKeyless(offset));
    }
  }
}

}  // namespace

bool HasTransactionalRecords(std::span<const raft::Entry> entries) {
  return std::ranges::any_of(entries, [](const raft::Entry& entry) {
    if (entry.type != raft::EntryType::kRecords) return false;
    const Result<BatchHeader> header = ReadBatchHeader(entry.payload.view());
    return header.ok() && header->transactional() && !header->control();
  });
}

Status ScanKeys(std::span<const raft::Entry> entries, std::span<const AbortedTransaction> aborted,
                int64_t clean_point, KeyHasher* hasher, Survivors* survivors) {
  AbortedRanges ranges;
  for (const AbortedTransaction& one : aborted) {
    ranges[{one.producer_id, one.marker_offset}] = one.first_offset;
  }
  for (const raft::Entry& entry : entries) {
    if (entry.type != raft::EntryType::kRecords) continue;
    TRY_ASSIGN(const BatchHeader header, ReadBatchHeader(entry.payload.view()));
    if (header.control() || header.record_count == 0) continue;
    if (IsAborted(ranges, header, entry.base_offset)) continue;
    const Status scanned = ScanBatch(entry, header, clean_point, hasher, survivors);
    if (!scanned.ok() && scanned.error().code == ErrorCode::kCorruptRecord) {
      return Error{ErrorCode::kCorruptRecord,
                   "the records of the batch at offset " + std::to_string(entry.base_offset) +
                       " cannot be read; set cleanup.policy=compact,delete and delete them"};
    }
    if (!scanned.ok()) return scanned.error();
  }
  return {};
}

}  // namespace jangada::storage
