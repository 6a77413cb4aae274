#include "storage/cleaner/entry_rewriter.h"

#include <limits>
#include <utility>

#include "storage/record_batch/thin.h"

namespace jangada::storage {

Status EntryRewriter::Add(const raft::Entry& entry) {
  if (entry.type == raft::EntryType::kRecords) return AddBatch(entry);
  if (entry.type == raft::EntryType::kMembership) {
    EndGap();
  } else {
    Remove(entry);
  }
  return {};
}

// The last offset below the clean point always stays, so that no reader waits before an empty end.
Status EntryRewriter::AddBatch(const raft::Entry& entry) {
  TRY_ASSIGN(const BatchHeader header, ReadBatchHeader(entry.payload.view()));
  TRY_ASSIGN(const std::vector<int32_t> kept, SurvivorsOf(entry));
  const bool is_last = entry.base_offset + entry.record_count >= clean_point_;
  ThinnedBatch thinned;
  bool stays = is_last || !kept.empty();
  if (header.control()) {
    stays = Spares(entry.base_offset);
  } else if (stays && std::ssize(kept) < header.record_count) {
    const int32_t kept_from = is_last ? static_cast<int32_t>(clean_point_ - 1 - entry.base_offset)
                                      : std::numeric_limits<int32_t>::max();
    TRY_ASSIGN(thinned, ThinBatch(entry.payload.view(), kept, kept_from));
    stays = thinned.kept > 0;
  }
  if (!stays) {
    if (!header.control()) removed_records_ += header.record_count;
    Remove(entry);
    return {};
  }
  EndGap();
  if (thinned.removed == 0) return {};
  removed_records_ += thinned.removed;
  step_bytes_ += thinned.bytes.size();
  ++step_entries_;
  step_.push_back(entry);
  step_.back().payload = std::move(thinned.bytes);
  step_.back().payload_crc = 0;
  return {};
}

Result<std::vector<int32_t>> EntryRewriter::SurvivorsOf(const raft::Entry& entry) {
  std::vector<int32_t> kept;
  for (;; ahead_.reset()) {
    if (!ahead_) {
      TRY_ASSIGN(ahead_, survivors_.Next());
    }
    if (!ahead_ || ahead_->offset >= entry.base_offset + entry.record_count) return kept;
    const Survivor survivor = *ahead_;
    if (survivor.offset < entry.base_offset) continue;  // it was trimmed since the scan
    if (survivor.is_tombstone && !Spares(survivor.offset)) continue;
    kept.push_back(static_cast<int32_t>(survivor.offset - entry.base_offset));
  }
}

bool EntryRewriter::Spares(int64_t offset) {
  if (offset == clean_point_ - 1) return true;
  if (offset < delete_horizon_) return false;
  if (first_expiring_ < 0) first_expiring_ = offset;
  return true;
}

void EntryRewriter::Remove(const raft::Entry& entry) {
  if (gap_ && (gap_->term != entry.term || gap_->index + 1 != entry.first_index())) EndGap();
  gap_is_stored_ = !gap_ && entry.type == raft::EntryType::kGap;
  if (!gap_is_stored_) ++step_entries_;
  const raft::Index span = entry.span + (gap_ ? gap_->span : 0);
  gap_ = raft::Entry{.index = entry.index,
                     .term = entry.term,
                     .type = raft::EntryType::kGap,
                     .base_offset = entry.base_offset + entry.record_count,
                     .span = span};
}

void EntryRewriter::EndGap() {
  if (gap_ && !gap_is_stored_) step_.push_back(*gap_);
  gap_.reset();
}

std::vector<raft::Entry> EntryRewriter::TakeStep() {
  if (gap_ && !gap_is_stored_) {
    step_.push_back(*gap_);
    // The store joins gaps that overlap, so the next step need not name all of this one again.
    gap_->span = 1;
    gap_is_stored_ = true;
  }
  step_bytes_ = step_entries_ = 0;
  return std::exchange(step_, {});
}

}  // namespace jangada::storage
