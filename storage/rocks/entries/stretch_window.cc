#include "storage/rocks/entries/stretch_window.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/record_batch/record_batch.h"
#include "storage/rocks/db/key_run.h"
#include "storage/rocks/entries/rocks_reader.h"

namespace jangada::storage {
namespace {

constexpr size_t kMostSingleStretches = 16;
/// Retention by age deletes whole stretches, so a merge may keep a record this much longer.
constexpr int64_t kMergedMs = 60'000;
constexpr auto kSmallestBatchBytes =
    static_cast<int64_t>(raft::Entry::kOverhead + kBatchHeaderSize);

bool MayMerge(const Stretch& first, const Stretch& second) {
  return first.bytes + second.bytes <= kSparseBytes &&
         (first.bytes < kSmallestBatchBytes ||
          first.max_timestamp_ms / kMergedMs == second.max_timestamp_ms / kMergedMs);
}

}  // namespace

size_t StretchWindow::Find(const std::vector<Stretch>& stretches, raft::Index index) {
  const auto holder = std::ranges::upper_bound(stretches, index, {}, &Stretch::next);
  return std::min<size_t>(holder - stretches.begin(), stretches.size() - 1);
}

Status StretchWindow::Load(raft::IndexRange indices) {
  const RocksReader reader(db_);
  TRY_ASSIGN(const RocksReader::Border border, reader.FindByIndex(group_, indices.first));
  if (const std::optional<Stretch> first = border.before ? border.before : border.after) {
    TRY(reader.VisitStretches(group_, *first, [&](const Stretch& stretch) {
      before_.push_back(stretch);
      return stretch.next <= indices.last;
    }));
  }
  has_open_ = before_.empty() || before_.back().next <= indices.last;
  if (has_open_) before_.push_back(log_->open);
  after_ = before_;
  return {};
}

Status StretchWindow::Recount(raft::IndexRange hole) {
  const auto view = log_->View();
  for (size_t i = Find(before_, hole.first); i <= Find(before_, hole.last); ++i) {
    if (!recounted_.insert(i).second) continue;
    int64_t& bytes = after_[i].bytes;
    bytes -= before_[i].bytes;
    const auto add = [&bytes](raft::IndexRange, const std::optional<EntryRow>& row) {
      if (row) bytes += static_cast<int64_t>(row->size());
      return true;
    };
    TRY(RocksReader(db_).VisitAllRows(group_, *view, {before_[i].first, before_[i].next - 1}, add));
  }
  return {};
}

// A gap has no records, so the time of the stretch that takes it stays a bound.
void StretchWindow::Swallow(const raft::Entry& gap) {
  const auto first = after_.begin() + std::ptrdiff_t(Find(after_, gap.first_index()));
  const auto last = after_.begin() + std::ptrdiff_t(Find(after_, gap.index));
  if (first == last) return;
  first->next = last->first = gap.index + 1;
  first->end_offset = last->base_offset = gap.base_offset;
  if (last->empty()) last->bytes = 0;
  const bool stays = !last->empty() || (has_open_ && last + 1 == after_.end());
  after_.erase(first + 1, stays ? last : last + 1);
}

void StretchWindow::MergeSmall() {
  std::vector<Stretch> merged;
  for (const Stretch& stretch : after_) {
    if (merged.empty() || !MayMerge(merged.back(), stretch)) {
      merged.push_back(stretch);
      continue;
    }
    Stretch& both = merged.back();
    both.next = stretch.next;
    both.end_offset = stretch.end_offset;
    both.bytes += stretch.bytes;
    both.max_timestamp_ms = std::max(both.max_timestamp_ms, stretch.max_timestamp_ms);
  }
  after_ = std::move(merged);
}

int64_t StretchWindow::DeleteGone(rocksdb::WriteBatch* batch) const {
  KeyRun run(db_.sparse, kMostSingleStretches);
  int64_t deleted = 0;
  for (const Stretch& stretch : before_) {
    if (after_[Find(after_, stretch.first)].first == stretch.first) {
      run.Delete(batch);
    } else {
      run.Add(SparseKey(group_, stretch.base_offset, stretch.first));
      ++deleted;
    }
  }
  run.Delete(batch);
  return deleted;
}

int64_t StretchWindow::Write(rocksdb::WriteBatch* batch) {
  for (Stretch& stretch : after_) stretch.bytes = std::max<int64_t>(stretch.bytes, 0);
  if (has_open_) {
    log_->open = after_.back();
    after_.pop_back();
    before_.pop_back();
  }
  if (before_.empty()) return 0;
  MergeSmall();
  const int64_t deleted = DeleteGone(batch);
  int64_t& removed_bytes = log_->rewritten.removed_bytes;
  for (const Stretch& stretch : before_) removed_bytes -= stretch.removed_bytes;
  const int64_t end_bytes = before_.back().Next().bytes_before;
  for (size_t i = 0; i < after_.size(); ++i) {
    Stretch& stretch = after_[i];
    const int64_t next_bytes = i + 1 < after_.size() ? after_[i + 1].bytes_before : end_bytes;
    stretch.removed_bytes = next_bytes - stretch.bytes_before - stretch.bytes;
    removed_bytes += stretch.removed_bytes;
    if (stretch == Holding(stretch.first)) continue;
    const std::string key = SparseKey(group_, stretch.base_offset, stretch.first);
    CHECK(batch->Put(db_.sparse, key, EncodeStretch(stretch)).ok());
  }
  return deleted;
}

}  // namespace jangada::storage
