// The index of aborted transactions: one row of `meta` for each abort marker that ends records, by
// the marker's offset. It grows with the log, so it is no part of a checkpoint: the store writes,
// truncates and trims the rows with their entries. Blocks on the disk, as RocksReader does.
#pragma once

#include <rocksdb/write_batch.h>

#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <vector>

#include "storage/log_store.h"
#include "storage/rocks/db/rocks_db.h"

namespace jangada::storage {

class AbortedRows {
 public:
  static constexpr int64_t kEnd = std::numeric_limits<int64_t>::max();

  AbortedRows(const RocksDb& db, GroupId group) : db_(db), group_(group) {}

  void Put(const AbortedTransaction& aborted, rocksdb::WriteBatch* batch) const;
  /// Removes the written rows of the markers from `offset` to before `end_offset`.
  void Remove(int64_t offset, int64_t end_offset, rocksdb::WriteBatch* batch) const;
  struct Offsets {
    int64_t begin = 0;
    int64_t end = 0;  // excluded
  };
  /// The same for many places within a log, ascending.
  void Remove(std::span<const Offsets> all, rocksdb::WriteBatch* batch) const;
  /// See LogStore::ReadAborted. kIoError.
  Result<std::vector<AbortedTransaction>> Read(int64_t offset, int64_t end_offset) const;

 private:
  std::string KeyOf(int64_t marker_offset) const;
  Error Unreadable(const rocksdb::Status& status) const;

  const RocksDb& db_;
  const GroupId group_;
};

}  // namespace jangada::storage
