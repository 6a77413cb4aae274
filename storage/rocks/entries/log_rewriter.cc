#include "storage/rocks/entries/log_rewriter.h"

#include <algorithm>
#include <utility>

#include "storage/disk/crash_points.h"
#include "storage/markers.h"
#include "storage/rocks/entries/index_ranges.h"
#include "storage/rocks/entries/row_encoder.h"

namespace jangada::storage {
namespace {

constexpr size_t kMostSingleKeys = 512;

bool IsGap(const raft::Entry& entry) { return entry.type == raft::EntryType::kGap; }

raft::IndexRange IndicesOf(const raft::Entry& entry) { return {entry.first_index(), entry.index}; }

void BeginAt(raft::Index first, raft::Entry* gap) { gap->span = gap->index + 1 - first; }

void EndWith(const raft::Entry& last, raft::Entry* gap) {
  gap->span += last.index - gap->index;
  gap->index = last.index;
  gap->base_offset = last.base_offset;
}

}  // namespace

std::vector<LogRewriter::Change> LogRewriter::Admit(
    const std::vector<raft::Entry>& replacements) const {
  std::vector<Change> admitted;
  for (size_t i = 0; i < replacements.size(); ++i) {
    raft::Entry entry = replacements[i];
    if (entry.index < view_->first || entry.index > view_->last) continue;
    if (!admitted.empty() && entry.index <= admitted.back().entry.index) continue;
    BeginAt(std::max(entry.first_index(), view_->first), &entry);
    if (!view_->HasTermOf(entry)) continue;
    const auto membership = std::ranges::lower_bound(log_->memberships, entry.first_index());
    if (IsGap(entry) && membership != log_->memberships.end() && *membership <= entry.index) {
      continue;
    }
    while (!admitted.empty() && admitted.back().entry.index >= entry.first_index()) {
      BeginAt(std::min(entry.first_index(), admitted.back().entry.first_index()), &entry);
      admitted.pop_back();
    }
    admitted.push_back(
        {.entry = std::move(entry), .number = i, .deleted = {db_.entries, kMostSingleKeys}});
  }
  return admitted;
}

Status LogRewriter::Plan(const std::vector<raft::Entry>& replacements) {
  std::vector<Change> admitted = Admit(replacements);
  if (admitted.empty()) return {};
  TRY(stretches_.Load({admitted.front().entry.first_index(), admitted.back().entry.index}));
  for (Change& change : admitted) {
    // A gap that the log held may have carried the plan's last one beyond it.
    if (!changes_.empty() && change.entry.index <= changes_.back().entry.index) continue;
    const bool is_gap = IsGap(change.entry);
    TRY(is_gap ? PlanGap(std::move(change)) : PlanEntry(std::move(change)));
  }
  return {};
}

Result<RowOrHole> LogRewriter::At(raft::Index index) {
  TRY_ASSIGN(RowOrHole found, rows_.At(index));
  if (found.row && !view_->HasTermOf(found.row->entry)) found.row.reset();
  return found;
}

Status LogRewriter::PlanEntry(Change change) {
  const raft::IndexRange indices = IndicesOf(change.entry);
  TRY_ASSIGN(const RowOrHole held, At(indices.first));
  if (held.row && held.row->is_gap()) return {};
  if (held.row) {
    NoteReplaced(*held.row);
    if (held.row->size() != change.entry.size()) resized_ = Hull(resized_, indices);
  } else {
    change.fills_hole = true;
    TRY(NoteHole(indices, change.entry));
  }
  changes_.push_back(std::move(change));
  return {};
}

Status LogRewriter::PlanGap(Change change) {
  const raft::Index planned = changes_.empty() ? view_->first - 1 : changes_.back().entry.index;
  const raft::Index first = change.entry.first_index();
  if (first <= planned) {
    Change& before = changes_.back();
    const int64_t offset = before.entry.base_offset;
    EndWith(change.entry, &before.entry);
    before.deleted.Add(EntryKey(group_, planned));
    return Absorb(planned + 1, offset, &before);
  }
  TRY_ASSIGN(const RowOrHole held, At(first));
  if (held.row && held.row->is_gap()) {
    TRY_ASSIGN(const EntryRow whole, DecodeEntry(group_, held.last, rows_.value()));
    const raft::Index begin = whole.entry.first_index();
    BeginAt(std::max({begin, planned + 1, stretches_.Holding(first).first}), &change.entry);
    // A trimmed front keeps its offsets.
    const bool is_whole = change.entry.first_index() == std::max(begin, view_->first);
    if (is_whole) change.first_offset = whole.first_offset;
  } else if (held.row) {
    change.first_offset = held.row->first_offset;
  } else {
    TRY_ASSIGN(change.first_offset, OffsetAtHole(first));
  }
  TRY(Absorb(first, held.row ? raft::kUnassignedOffset : change.first_offset, &change));
  changes_.push_back(std::move(change));
  return {};
}

Status LogRewriter::Absorb(raft::Index index, int64_t offset, Change* change) {
  raft::Entry& gap = change->entry;
  KeyRun& deleted = change->deleted;
  resized_ = Hull(resized_, {index, gap.index});
  while (index <= gap.index) {
    TRY_ASSIGN(const RowOrHole held, At(index));
    if (held.row) {
      if (held.last > gap.index) EndWith(held.row->entry, &gap);
      if (offset < 0) offset = held.row->entry.base_offset;
      NoteReplaced(*held.row);
    } else {
      TRY(NoteHole({index, std::min(held.last, gap.index)}, gap));
      deleted.Add(EntryKey(group_, index));
      deleted.MakeRange();
    }
    // The gap's own row is written after the deletion.
    if (held.last < gap.index || !held.row) {
      deleted.Add(EntryKey(group_, std::min(held.last, gap.index)));
    }
    index = held.last + 1;
  }
  if (offset >= 0) without_markers_.push_back({offset, gap.base_offset});
  return {};
}

Result<int64_t> LogRewriter::OffsetAtHole(raft::Index index) {
  if (index == stretches_.Holding(index).first || index == view_->first) {
    return stretches_.Holding(index).base_offset;
  }
  if (!changes_.empty() && changes_.back().entry.index + 1 == index) {
    return changes_.back().entry.base_offset + changes_.back().entry.record_count;
  }
  TRY_ASSIGN(const RowOrHole before, At(index - 1));
  return before.row ? before.row->end_offset() : raft::kUnassignedOffset;
}

void LogRewriter::NoteReplaced(const EntryRow& row) {
  stretches_.Add(row.entry.index, -static_cast<int64_t>(row.size()));
  for (const Extent& extent : row.extents) garbage_.segments.insert(extent.segment);
  garbage_.dead.Add({.indices = {row.entry.index, row.entry.index},
                     .entries = 1,
                     .bytes = static_cast<int64_t>(row.entry.size())});
}

Status LogRewriter::NoteHole(raft::IndexRange filled, const raft::Entry& by) {
  TRY(stretches_.Recount(filled));
  garbage_.dead.Add({.indices = filled});
  garbage_.has_unknown_segments = true;
  if (filled.last < by.index || by.index == view_->last) return {};
  TRY_ASSIGN(const RowOrHole next, At(by.index + 1));
  still_damaged_.clear();
  if (!next.row) {
    AddSuspects({by.index + 1, std::min(next.last, view_->last)}, &still_damaged_);
  } else if (next.row->first_offset < 0) {
    // The hole hid where this gap begins, and so which markers went with it.
    without_markers_.push_back({by.base_offset + by.record_count, next.row->end_offset()});
  }
  return {};
}

void LogRewriter::Write(const Placement& placement, rocksdb::WriteBatch* batch) {
  if (changes_.empty()) return;
  const AbortedRows aborted_rows(db_, group_);
  std::ranges::sort(without_markers_, {}, &AbortedRows::Offsets::end);
  aborted_rows.Remove(without_markers_, batch);
  RowEncoder encoder(db_, batch, group_, log_);
  for (Change& change : changes_) {
    const raft::Entry& entry = change.entry;
    if (IsGap(entry)) {
      // Else a gap that grows by a few rows with each write would be slow to step over.
      if (&change == &changes_.front() && entry.span > kMostSingleKeys) change.deleted.MakeRange();
      change.deleted.Delete(batch);
      encoder.PutGap(entry, change.first_offset);
      ReachCrashPoint(kCrashInRewrite);
    } else {
      ReachCrashPoint(kCrashInReplace);
      encoder.Replace(entry, placement.ExtentsOf(change.number));
    }
    if (IsGap(entry)) stretches_.Swallow(entry);
    stretches_.Add(entry.index, static_cast<int64_t>(entry.size()));
    const auto aborted = change.fills_hole ? AbortOf(entry) : std::nullopt;
    if (aborted) aborted_rows.Put(*aborted, batch);
  }
  const int64_t newest_ms = log_->open.max_timestamp_ms;  // Replace may have raised it
  garbage_.dead.stretches = stretches_.Write(batch);
  log_->open.max_timestamp_ms = newest_ms;
  log_->rewritten.indices = Hull(log_->rewritten.indices, resized_);
  encoder.PutRewritten();
}

std::vector<raft::IndexRange> LogRewriter::Changed() const {
  std::vector<raft::IndexRange> changed;
  changed.reserve(changes_.size());
  for (const Change& change : changes_) changed.push_back(IndicesOf(change.entry));
  return changed;
}

}  // namespace jangada::storage
