// The rows that tie the database to the segments: up to which frame it has applied the log, and
// which groups have payloads in a segment. Never changes silently: docs/storage-format.md. Reads
// block; any thread.
#pragma once

#include <rocksdb/write_batch.h>

#include <map>
#include <optional>
#include <vector>

#include "storage/rocks/db/rocks_db.h"
#include "storage/segments/frame.h"

namespace jangada::storage {

// ---- the position ----

/// Each family has its own row. RocksDB 7.8 can leave a family out of an atomic flush
/// (facebook/rocksdb#11148); replay begins at the oldest, and rows may be applied twice.
void PutPosition(const RocksDb& db, const LogPosition& position, rocksdb::WriteBatch* batch);

/// Writes `batch` and `position` without RocksDB's write-ahead log.
rocksdb::Status ApplyRows(const RocksDb& db, const LogPosition& position,
                          rocksdb::WriteBatch* batch);

struct Positions {
  LogPosition oldest;
  LogPosition newest;
};
/// kDataCorrupt: a family has none.
Result<Positions> ReadPositions(const RocksDb& db, rocksdb::ReadTier tier = rocksdb::kReadAllTier);

/// Makes all rows durable that were written before the call. Other writes go on meanwhile.
Status FlushRows(const RocksDb& db);

// ---- the directory of a segment ----

/// What a group has written to a segment. Its entries outside `indices` have nothing there.
struct SegmentUse {
  raft::IndexRange indices;
  uint64_t bytes = 0;
};
using SegmentDirectory = std::map<GroupId, SegmentUse>;

void PutSegmentUse(const RocksDb& db, uint64_t segment, GroupId group, const SegmentUse& use,
                   rocksdb::WriteBatch* batch);
void PutDirectorySize(const RocksDb& db, uint64_t segment, size_t groups,
                      rocksdb::WriteBatch* batch);
/// Durable with the next flush.
Status DeleteDirectory(const RocksDb& db, uint64_t segment);

/// Complete, or an error; that may also mean that the segment is still being written.
Result<SegmentDirectory> ReadDirectory(const RocksDb& db, uint64_t segment);
/// The segments that have a directory, ascending.
Result<std::vector<uint64_t>> ListDirectories(const RocksDb& db);

}  // namespace jangada::storage
