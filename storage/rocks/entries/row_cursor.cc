#include "storage/rocks/entries/row_cursor.h"

#include <rocksdb/table_properties.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace jangada::storage {
namespace {

/// The range deletions of the table that it leaves out still count, its single deletions do not.
std::unique_ptr<rocksdb::Iterator> WalkWithout(const RocksDb& db, std::optional<uint64_t> table,
                                               const rocksdb::Slice* upper) {
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = upper;
  options.table_filter = [table](const rocksdb::TableProperties& properties) {
    return properties.orig_file_number != table;
  };
  return db.Iterate(db.entries, options);
}

}  // namespace

RowCursor::RowCursor(const RocksDb& db, GroupId group, raft::IndexRange rewritten)
    : db_(db),
      group_(group),
      rewritten_(rewritten),
      end_(GroupKey(GroupId(group.value() + 1))),
      upper_(end_),
      row_(db.Walk(db.entries, &upper_)) {}

Result<RowOrHole> RowCursor::At(raft::Index index) {
  if (row_->Valid() && (KeyIndex() + 1 == index || KeyIndex() == index)) {
    if (KeyIndex() < index) row_->Next();
    if (row_->Valid()) {
      Result<RowOrHole> next = Judge(index, KeyIndex(), row_->value().ToStringView());
      if (next.ok() && next->row) return next;
    }
  }
  // Where an iterator goes on in the next file and can't read it, RocksDB before 8.7 ends the
  // walk, or leaves rows out, without an error (facebook/rocksdb#11782). A fresh search tells.
  met_unreadable_ = false;
  Result<RowOrHole> found = Search(index);
  if (found.ok()) found->has_unreadable = met_unreadable_ && !found->row;
  return found;
}

Result<RowOrHole> RowCursor::Judge(raft::Index index, raft::Index key, std::string_view value) {
  Result<EntryRow> row = DecodeEntry(group_, key, value);
  if (!row.ok() && row.error().code == ErrorCode::kUnsupportedVersion) return row.error();
  if (!row.ok()) return RowOrHole{.last = key};
  if (row->entry.first_index() > index) return RowOrHole{.last = row->entry.first_index() - 1};
  row->entry.span = key + 1 - index;
  value_ = value;
  return RowOrHole{.last = key, .row = *std::move(row)};
}

Result<RowOrHole> RowCursor::Search(raft::Index index) {
  for (raft::Index from = index; from < RowOrHole::kNoEnd;) {
    row_->Seek(EntryKey(group_, from));
    if (row_->Valid()) return Judge(index, KeyIndex(), row_->value().ToStringView());
    if (row_->status().ok()) break;
    if (IsPassing(row_->status())) return Unread(row_->status(), index);
    TRY_ASSIGN(Found found, Probe(index, &from));
    if (found) return *std::move(found);
  }
  return RowOrHole();
}

// An iterator reads every table that may hold a key, and fails at a damaged block. Get stops at the
// newest table, which holds the row if it was replaced.
Result<RowCursor::Found> RowCursor::Probe(raft::Index index, raft::Index* from) {
  const std::string failure = row_->status().ToString();
  const raft::Index first = *from;
  raft::Index key = first;
  for (; key < RowOrHole::kNoEnd && IsShort({first, key}); ++key) {
    TRY_ASSIGN(Found found, Get(index, key));
    if (found) return found;
  }
  // Behind a long gap only those keys are tried that the block or another table names.
  *from = std::max(key, EndOfFailure(first, failure));
  const DamagedBlock block(failure);
  const std::vector<raft::Index> guessed = block.GuessIndices(group_);
  const auto others = WalkWithout(db_, block.Table(), &upper_);
  for (; key < *from; ++key) {
    const auto guess = std::ranges::lower_bound(guessed, key);
    others->Seek(EntryKey(group_, key));
    if (IsPassing(others->status())) return Unread(others->status(), index);
    key = std::min(guess == guessed.end() ? *from : *guess,
                   others->Valid() ? IndexOfKey(others->key().ToStringView()) : *from);
    if (key >= *from) break;
    TRY_ASSIGN(Found found, Get(index, key));
    if (found) return found;
  }
  return Found();
}

Result<RowCursor::Found> RowCursor::Get(raft::Index index, raft::Index key) {
  const rocksdb::Status status = db_.Get(db_.entries, EntryKey(group_, key), &got_);
  if (status.IsNotFound()) return Found();
  if (IsPassing(status)) return Unread(status, index);
  if (!status.ok()) {
    TRY_ASSIGN(std::optional<std::string> row, GetPastDamage(key, status));
    if (!row) return Found();
    got_ = *std::move(row);
  }
  TRY_ASSIGN(RowOrHole found, Judge(index, key, got_));
  return Found(std::move(found));
}

// A block spans all keys between its first and its last, also those whose rows lie in older tables.
// Where the block may hide a newer row, an older one counts only if the entry was never rewritten:
// it could bring back records that compaction has removed.
Result<std::optional<std::string>> RowCursor::GetPastDamage(raft::Index key,
                                                            const rocksdb::Status& failure) {
  using Row = std::optional<std::string>;
  if (std::string text = failure.ToString(); !block_ || block_->failure() != text) {
    other_tables_ = WalkWithout(db_, block_.emplace(std::move(text)).Table(), &upper_);
  }
  if (const auto row = block_->SoundRow(group_, key)) return Row(*row);
  const bool may_hide = block_->MayHide(group_, key);
  const bool may_be_rewritten = rewritten_.first <= key && key <= rewritten_.last;
  if (block_->was_read() && (!may_hide || !may_be_rewritten)) {
    other_tables_->Seek(EntryKey(group_, key));
    const rocksdb::Status status = other_tables_->status();
    if (IsPassing(status)) return Unread(status, key);
    if (other_tables_->Valid() && IndexOfKey(other_tables_->key().ToStringView()) == key) {
      return Row(other_tables_->value().ToString());
    }
    met_unreadable_ |= !status.ok();
  }
  met_unreadable_ |= may_hide;
  return Row();
}

raft::Index RowCursor::EndOfFailure(raft::Index from, const std::string& failure) {
  raft::Index end = RowOrHole::kNoEnd;
  while (from + 1 < end) {
    const raft::Index middle = from + (end - from) / 2;
    row_->Seek(EntryKey(group_, middle));
    (row_->status().ToString() == failure ? from : end) = middle;
  }
  return end;
}

Error RowCursor::Unread(const rocksdb::Status& status, raft::Index index) const {
  return ToError(status, "read entry " + std::to_string(index) + " of group " +
                             std::to_string(group_.value()));
}

}  // namespace jangada::storage
