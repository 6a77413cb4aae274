#include "storage/rocks/entries/aborted_rows.h"

#include <string>

#include "base/check.h"
#include "base/coding.h"
#include "storage/rocks/db/key_run.h"
#include "storage/rocks/db/rows.h"

namespace jangada::storage {

std::string AbortedRows::KeyOf(int64_t marker_offset) const {
  CHECK_GE(marker_offset, 0);
  return MetaKey(group_, MetaTag::kAborted, static_cast<uint64_t>(marker_offset));
}

void AbortedRows::Put(const AbortedTransaction& aborted, rocksdb::WriteBatch* batch) const {
  std::string value;
  AppendBig(&value, aborted.producer_id);
  AppendBig(&value, aborted.first_offset);
  AppendBig(&value, aborted.stable_offset);
  CHECK(batch->Put(db_.meta, KeyOf(aborted.marker_offset), value).ok());
}

/// From the first row on, and only where there is one: most logs have none, and RocksDB keeps n
/// nested range deletions as n² fragments.
void AbortedRows::Remove(int64_t offset, int64_t end_offset, rocksdb::WriteBatch* batch) const {
  if (offset >= end_offset) return;
  const std::string end = KeyOf(end_offset);
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.meta, &upper);
  row->Seek(KeyOf(offset));
  if (!row->Valid() && row->status().ok()) return;
  const std::string begin = row->Valid() ? row->key().ToString() : KeyOf(offset);
  CHECK(batch->DeleteRange(db_.meta, begin, end).ok());
}

void AbortedRows::Remove(std::span<const Offsets> all, rocksdb::WriteBatch* batch) const {
  constexpr size_t kMostSingleKeys = 64;
  if (all.empty()) return;
  const std::string end = KeyOf(all.back().end);
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.meta, &upper);
  KeyRun run(db_.meta, kMostSingleKeys);
  int64_t next = -1;  // no marker lies between the last search and this offset
  for (const auto [begin, end_offset] : all) {
    for (int64_t offset = begin; offset < end_offset && next < end_offset;) {
      row->Seek(KeyOf(offset));
      if (!row->status().ok()) {
        CHECK(batch->DeleteRange(db_.meta, KeyOf(offset), KeyOf(end_offset)).ok());
        break;
      }
      next = row->Valid() ? static_cast<int64_t>(IndexOfKey(row->key().ToStringView())) : kEnd;
      if (next >= end_offset) break;
      run.Add(KeyOf(next));
      offset = next + 1;
    }
    run.Delete(batch);
  }
}

Result<std::vector<AbortedTransaction>> AbortedRows::Read(int64_t offset,
                                                          int64_t end_offset) const {
  const std::string end = KeyOf(kEnd);
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.meta, &upper);
  std::vector<AbortedTransaction> found;
  while (true) {
    row->Seek(KeyOf(offset));  // Next may leave rows out without an error: see RowCursor
    if (!row->status().ok()) return Unreadable(row->status());
    if (!row->Valid()) return found;
    ByteReader in(row->value().ToStringView());
    const AbortedTransaction aborted{
        .producer_id = in.Big<int64_t>(),
        .first_offset = in.Big<int64_t>(),
        .marker_offset = static_cast<int64_t>(IndexOfKey(row->key().ToStringView())),
        .stable_offset = in.Big<int64_t>()};
    if (!in.AtEnd()) return Unreadable(rocksdb::Status::Corruption());
    if (aborted.first_offset < end_offset) found.push_back(aborted);
    if (aborted.stable_offset >= end_offset) return found;
    offset = aborted.marker_offset + 1;
  }
}

/// As with sparse rows, damage puts the whole store in doubt.
Error AbortedRows::Unreadable(const rocksdb::Status& status) const {
  if (IsPassing(status)) return ToError(status, "read the aborted transactions");
  MarkSuspect(db_.path);
  return {ErrorCode::kIoError, "the aborted transactions of group " +
                                   std::to_string(group_.value()) +
                                   " are damaged; the store must be checked at the next start"};
}

}  // namespace jangada::storage
