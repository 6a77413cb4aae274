#include "storage/rocks/entries/row_encoder.h"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/markers.h"
#include "storage/rocks/entries/aborted_rows.h"
#include "storage/rocks/entries/rocks_reader.h"
#include "storage/rocks/slices.h"
#include "storage/timestamps.h"

namespace jangada::storage {
namespace {

/// Puts of RocksDB fail only for a batch over its size limit, which our batches are far from.
void Require(const rocksdb::Status& status) { CHECK_MSG(status.ok(), status.ToString()); }

bool Truncates(const GroupWrite& write, const GroupLog& log) {
  return !write.entries.empty() && !log.empty() &&
         write.entries.front().first_index() <= log.last.index &&
         !(write.install && !write.install->keep_suffix);
}

}  // namespace

bool RowEncoder::NeedsWrittenRows(const GroupWrite& write, const GroupLog& log) {
  return write.erase || write.install || write.trim_below > log.first || Truncates(write, log);
}

Status RowEncoder::Make(const GroupWrite& write, const Placement& placement, bool damaged) {
  if (damaged) MarkDamaged(/*forgot_votes=*/true);
  TRY(Apply(write, placement));
  PutLogStart();  // behind the checkpoint: a key that follows the last costs RocksDB no search
  return {};
}

void RowEncoder::Erase() {
  const std::string begin = GroupKey(id_);
  const std::string end = GroupKey(NextGroup(id_));
  for (rocksdb::ColumnFamilyHandle* family : {db_.entries, db_.sparse, db_.meta}) {
    Require(batch_->DeleteRange(family, begin, end));
  }
  *log_ = GroupLog();
}

void RowEncoder::NoteErased() { Require(batch_->Put(db_.meta, ErasedKey(id_), "")); }

Status RowEncoder::Apply(const GroupWrite& write, const Placement& placement) {
  if (write.marks_damaged) MarkDamaged(/*forgot_votes=*/false);
  bool knows_end = true;
  if (Truncates(write, *log_)) {
    TRY_ASSIGN(knows_end, TruncateFor(write.entries.front()));
  }
  if (write.hard_state) {
    Require(batch_->Put(db_.meta, MetaKey(id_, MetaTag::kHardState),
                        EncodeHardState(*write.hard_state)));
  }
  if (write.install) {
    if (write.install->keep_suffix) {
      PutCheckpoint(write.install->checkpoint);
      TRY(TrimBelow(write.install->checkpoint.meta.last.index + 1));
    } else {
      Install(*write.install);
    }
  }
  for (size_t i = 0; i < write.entries.size(); ++i) {
    Append(write.entries[i], placement.ExtentsOf(i));
  }
  if (!knows_end) PutGap(write.entries.front(), raft::kUnassignedOffset);
  if (write.checkpoint) {
    CHECK_LE(write.checkpoint->meta.last.index, log_->last.index);
    PutCheckpoint(*write.checkpoint);
  }
  TRY(TrimBelow(write.trim_below));
  if (write.clear_damaged && log_->damaged) {
    Require(batch_->Delete(db_.meta, MetaKey(id_, MetaTag::kDamaged)));
    log_->damaged = log_->forgot_votes = false;
  }
  if (write.cleaned) PutCleaned(*write.cleaned);
  return {};
}

void RowEncoder::PutCleaned(const CleanedMark& mark) {
  const std::string key = MetaKey(id_, MetaTag::kCleaned);
  Require(mark == CleanedMark() ? batch_->Delete(db_.meta, key)
                                : batch_->Put(db_.meta, key, EncodeCleanedMark(mark)));
}

void RowEncoder::PutRewritten() {
  const std::string key = MetaKey(id_, MetaTag::kRewritten);
  Require(log_->rewritten.empty() ? batch_->Delete(db_.meta, key)
                                  : batch_->Put(db_.meta, key, EncodeRewritten(log_->rewritten)));
}

void RowEncoder::PutGap(const raft::Entry& gap, int64_t first_offset) {
  Require(batch_->Put(db_.entries, EntryKey(id_, gap.index), EncodeGap(id_, gap, first_offset)));
}

void RowEncoder::PutEntry(const raft::Entry& entry, std::span<const Extent> extents) {
  const EntryKeyBytes key_bytes = FixedEntryKey(id_, entry.index);
  const rocksdb::Slice key(key_bytes.data(), key_bytes.size());
  if (!extents.empty()) {
    return Require(batch_->Put(db_.entries, key, EncodeEntryReference(id_, entry, extents)));
  }
  const std::array<char, kEntryHeaderSize> header = EntryHeader(id_, entry);
  const rocksdb::Slice value_parts[] = {{header.data(), header.size()},
                                        {entry.payload.data(), entry.payload.size()}};
  Require(
      batch_->Put(db_.entries, rocksdb::SliceParts(&key, 1), rocksdb::SliceParts(value_parts, 2)));
}

void RowEncoder::Append(const raft::Entry& entry, std::span<const Extent> extents) {
  CHECK_EQ(entry.first_index(), log_->last.index + 1);
  CHECK_GE(entry.base_offset, 0);
  if (entry.type == raft::EntryType::kGap) {
    PutGap(entry, log_->end_offset);
    ++log_->revision;  // no move may bring back an entry that the log held here before
  } else {
    PutEntry(entry, extents);
  }
  if (log_->terms.empty() || log_->terms.back().term != entry.term) {
    log_->terms.push_back({entry.first_index(), entry.term});
    Require(batch_->Put(db_.meta, MetaKey(id_, MetaTag::kTermRun, entry.first_index()),
                        EncodeTerm(entry.term)));
  }
  if (entry.type == raft::EntryType::kMembership) {
    log_->memberships.push_back(entry.index);
    Require(batch_->Put(db_.meta, MetaKey(id_, MetaTag::kMembership, entry.index),
                        rocksdb::Slice(entry.payload.data(), entry.payload.size())));
  }
  if (const auto aborted = AbortOf(entry)) AbortedRows(db_, id_).Put(*aborted, batch_);
  log_->last = entry.position();
  log_->end_offset = entry.base_offset + entry.record_count;
  log_->open.Add(entry, MaxTimestampMs(entry));
  if (log_->open.bytes >= kSparseBytes) CloseStretch();
}

void RowEncoder::CloseStretch() {
  const Stretch& open = log_->open;
  Require(
      batch_->Put(db_.sparse, SparseKey(id_, open.base_offset, open.first), EncodeStretch(open)));
  log_->open = open.Next();
}

Result<EntryChecker::Sum> RowEncoder::OpenStretchBefore(raft::Index index) const {
  const RocksReader reader(db_);
  TRY_ASSIGN(const RocksReader::Border border, reader.FindByIndex(id_, index));
  Stretch open;
  if (border.before) {
    open = border.before->Next();
  } else {  // in the first stretch of all
    open = border.after.value_or(log_->open);
    open.next = open.first;
    open.end_offset = open.base_offset;
    open.bytes = open.removed_bytes = 0;
    open.max_timestamp_ms = log_->start.max_timestamp_ms;
  }
  TRY_ASSIGN(EntryChecker::Sum sum, EntryChecker(db_, id_, *log_->View()).AddUp(open, index - 1));
  // Its first entries may be gone with the log's beginning; its row is found by the first of all.
  sum.stretch.base_offset = open.base_offset;
  return sum;
}

Result<bool> RowEncoder::TruncateFor(const raft::Entry& entry) {
  const raft::Index first = entry.first_index();
  const bool is_gap = entry.type == raft::EntryType::kGap;
  TRY_ASSIGN(EntryChecker::Sum open, OpenStretchBefore(first));
  if (!is_gap) open.stretch.end_offset = entry.base_offset;  // the row before may be damaged
  TRY(TruncateFrom(first, open.stretch));
  ++log_->revision;  // the same position may come back with fewer records
  if (!open.cut_gap) return !is_gap || open.exact_to + 1 == first;
  raft::Entry& front = open.cut_gap->entry;
  front.span = first - front.first_index();
  front.index = first - 1;
  front.base_offset = log_->end_offset;
  PutGap(front, open.cut_gap->first_offset);
  return true;
}

Status RowEncoder::ForgetStretches(const Stretch& first, raft::Index end) {
  Rewritten& rewritten = log_->rewritten;
  if (rewritten.empty()) return {};
  TRY(RocksReader(db_).VisitStretches(id_, first, [&](const Stretch& stretch) {
    if (stretch.first < end) rewritten.removed_bytes -= stretch.removed_bytes;
    return stretch.first < end;
  }));
  if (rewritten.indices.last < log_->first) rewritten.indices = {};
  PutRewritten();
  return {};
}

Status RowEncoder::TruncateFrom(raft::Index index, const Stretch& open) {
  TRY(ForgetStretches(open, log_->open.first));
  // To the end of the group, not of the log: where the end is damaged nobody knows where it is.
  Require(batch_->DeleteRange(db_.entries, EntryKey(id_, index), GroupKey(NextGroup(id_))));
  Require(batch_->DeleteRange(db_.sparse, SparseKey(id_, open.base_offset, open.first),
                              GroupKey(NextGroup(id_))));
  while (!log_->terms.empty() && log_->terms.back().first_index >= index) {
    Require(
        batch_->Delete(db_.meta, MetaKey(id_, MetaTag::kTermRun, log_->terms.back().first_index)));
    log_->terms.pop_back();
  }
  while (!log_->memberships.empty() && log_->memberships.back() >= index) {
    Require(batch_->Delete(db_.meta, MetaKey(id_, MetaTag::kMembership, log_->memberships.back())));
    log_->memberships.pop_back();
  }
  log_->open = open;
  if (index > log_->first) {
    log_->last = {index - 1, log_->terms.back().term};
    log_->end_offset = open.end_offset;
  } else {
    log_->last = log_->checkpoint ? log_->checkpoint->last : raft::Position{};
    log_->end_offset = log_->checkpoint ? log_->checkpoint->next_offset : 0;
  }
  AbortedRows(db_, id_).Remove(log_->end_offset, AbortedRows::kEnd, batch_);
  return {};
}

void RowEncoder::EraseLog() {
  Require(batch_->DeleteRange(db_.entries, GroupKey(id_), GroupKey(NextGroup(id_))));
  Require(batch_->DeleteRange(db_.sparse, GroupKey(id_), GroupKey(NextGroup(id_))));
  AbortedRows(db_, id_).Remove(0, AbortedRows::kEnd, batch_);
  for (const raft::TermRun& run : log_->terms) {
    Require(batch_->Delete(db_.meta, MetaKey(id_, MetaTag::kTermRun, run.first_index)));
  }
  for (const raft::Index index : log_->memberships) {
    Require(batch_->Delete(db_.meta, MetaKey(id_, MetaTag::kMembership, index)));
  }
  log_->terms.clear();
  log_->memberships.clear();
  if (!std::exchange(log_->rewritten, {}).empty()) PutRewritten();
}

void RowEncoder::Install(const GroupWrite::Install& install) {
  EraseLog();
  PutCheckpoint(install.checkpoint);
  const Stretch after = log_->open.Next();
  log_->last = install.checkpoint.meta.last;
  log_->end_offset = install.checkpoint.next_offset;
  log_->first = log_->last.index + 1;
  log_->open = {log_->first,        log_->first, log_->end_offset,      log_->end_offset,
                after.bytes_before, 0,           after.max_timestamp_ms};
  log_->bytes_gone = after.bytes_before;
  log_->start = {log_->first, log_->end_offset, after.bytes_before, after.max_timestamp_ms};
  PutLogStart();
}

void RowEncoder::PutCheckpoint(const Checkpoint& checkpoint) {
  log_->checkpoint = {checkpoint.meta.last, checkpoint.next_offset};
  const Bytes encoded = EncodeCheckpoint(checkpoint);
  Require(batch_->Put(db_.meta, MetaKey(id_, MetaTag::kCheckpoint),
                      rocksdb::Slice(encoded.data(), encoded.size())));
}

void RowEncoder::PutLogStart() {
  log_->start.first_index = log_->first;
  Require(batch_->Put(db_.meta, MetaKey(id_, MetaTag::kGroup), EncodeLogStart(log_->start)));
}

Status RowEncoder::TrimBelow(raft::Index index) {
  if (index <= log_->first) return {};
  CHECK(log_->checkpoint && log_->checkpoint->last.index + 1 >= index);
  TRY_ASSIGN(const RocksReader::Border border, RocksReader(db_).FindByIndex(id_, index));
  Require(batch_->DeleteRange(db_.entries, EntryKey(id_, log_->first), EntryKey(id_, index)));
  // The stretch that holds `index` stays whole. Where none is closed yet it is closed here, so that
  // a row always tells what went before the entries that stay.
  std::optional<Stretch> keep = border.after;
  if (!keep && index > log_->open.first && !log_->open.empty()) {
    keep = log_->open;
    CloseStretch();
  }
  if (!keep) keep = border.before;
  if (keep) {
    log_->bytes_gone = keep->bytes_before;
    // From the last trim's end on: RocksDB keeps n nested range deletions as n² fragments.
    const std::string end = SparseKey(id_, keep->base_offset, keep->first);
    TRY_ASSIGN(const std::optional<Stretch> oldest, RocksReader(db_).FirstStretch(id_));
    const std::string begin =
        oldest ? SparseKey(id_, oldest->base_offset, oldest->first) : GroupKey(id_);
    if (begin < end) Require(batch_->DeleteRange(db_.sparse, begin, end));
    if (oldest) TRY(ForgetStretches(*oldest, keep->first));
    AbortedRows(db_, id_).Remove(0, keep->base_offset, batch_);
  }
  while (log_->terms.size() > 1 && log_->terms[1].first_index <= index) {
    Require(
        batch_->Delete(db_.meta, MetaKey(id_, MetaTag::kTermRun, log_->terms.front().first_index)));
    log_->terms.erase(log_->terms.begin());
  }
  while (!log_->memberships.empty() && log_->memberships.front() < index) {
    Require(
        batch_->Delete(db_.meta, MetaKey(id_, MetaTag::kMembership, log_->memberships.front())));
    log_->memberships.erase(log_->memberships.begin());
  }
  log_->first = index;
  if (log_->empty()) {
    log_->last = log_->checkpoint->last;
    log_->end_offset = log_->checkpoint->next_offset;
  }
  PutLogStart();
  return {};
}

void RowEncoder::MarkDamaged(bool forgot_votes) {
  log_->damaged = true;
  log_->forgot_votes |= forgot_votes;
  Require(batch_->Put(db_.meta, MetaKey(id_, MetaTag::kDamaged), EncodeDamage(log_->forgot_votes)));
}

bool RowEncoder::Holds(const raft::Position& position) const {
  return position.index >= log_->first && position.index <= log_->last.index &&
         log_->View()->TermOf(position.index) == position.term;
}

void RowEncoder::Replace(const raft::Entry& entry, std::span<const Extent> extents) {
  PutEntry(entry, extents);
  // The open stretch was added up without the time of a damaged batch.
  Stretch& open = log_->open;
  open.max_timestamp_ms = std::max(open.max_timestamp_ms, MaxTimestampMs(entry));
}

Status RowEncoder::CutDamage(raft::Index first_bad) {
  const raft::Index covered = log_->checkpoint ? log_->checkpoint->last.index : 0;
  first_bad = std::max(first_bad, covered + 1);
  TRY_ASSIGN(EntryChecker::Sum open, OpenStretchBefore(first_bad));
  // The end of a log must have a known offset.
  if (const raft::Index known = std::max(open.exact_to, covered); known + 1 < first_bad) {
    first_bad = known + 1;
    TRY_ASSIGN(open, OpenStretchBefore(first_bad));
  }
  if (log_->checkpoint && first_bad == covered + 1) {
    open.stretch.end_offset = log_->checkpoint->next_offset;
  }
  MarkDamaged(/*forgot_votes=*/false);
  return TruncateFrom(first_bad, open.stretch);
}

}  // namespace jangada::storage
