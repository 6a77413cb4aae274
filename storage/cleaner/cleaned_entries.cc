#include "storage/cleaner/cleaned_entries.h"

#include "base/coding.h"
#include "storage/record_batch/imported.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::storage {
namespace {

/// The count of a batch that was given up is 0, and it was not thinned. The holes of an imported
/// batch were made at its source.
bool IsThinned(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kRecords || entry.payload.size() < kBatchHeaderSize ||
      entry.payload.view()[kMagicAt] != kMagicV2) {
    return false;
  }
  const auto count = LoadBig<int32_t>(entry.payload.data() + kRecordCountAt);
  return count > 0 && count < entry.record_count && !IsImported(entry.payload.view());
}

}  // namespace

bool IsCleaned(const raft::Entry& entry) {
  return entry.type == raft::EntryType::kGap || IsThinned(entry);
}

int64_t EndOfRecords(const raft::Entry& entry) {
  if (!IsThinned(entry)) return entry.base_offset + entry.record_count;
  return entry.base_offset + LoadBig<int32_t>(entry.payload.data() + kLastOffsetDeltaAt) + 1;
}

}  // namespace jangada::storage
