// The rows that tie the database to the segments: up to which frame it has applied the log, and
// which groups have payloads in a segment. Never changes silently:
// docs/internals/storage-format.md. Reads block; any thread.
#pragma once

#include <rocksdb/write_batch.h>

#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/segments/frame.h"

namespace jangada::storage {

// ---- the position ----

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

/// Payloads that a group has written to a segment: all that it appended, or one run of
/// replacements. Entries that no use of the segment covers have nothing there.
struct SegmentUse {
  GroupId group;
  raft::IndexRange indices;
  uint64_t bytes = 0;
  bool replaces = false;
};
/// By group; what a group appended comes before its replacements.
using SegmentDirectory = std::vector<SegmentUse>;

/// `number` tells the runs of replacements in one segment apart.
void PutSegmentUse(const RocksDb& db, uint64_t segment, size_t number, const SegmentUse& use,
                   rocksdb::WriteBatch* batch);
void PutDirectorySize(const RocksDb& db, uint64_t segment, size_t uses, rocksdb::WriteBatch* batch);
/// Durable with the next flush.
Status DeleteDirectory(const RocksDb& db, uint64_t segment);

/// Complete, or an error; that may also mean that the segment is still being written.
Result<SegmentDirectory> ReadDirectory(const RocksDb& db, uint64_t segment);
/// The segments that have a directory, ascending.
Result<std::vector<uint64_t>> ListDirectories(const RocksDb& db);

// ---- what the erasure of deleted records remembers ----

/// SegmentCensus::Segment::contents() when all else in the segment was last zeroed.
Result<std::optional<uint64_t>> ReadZeroed(const RocksDb& db, uint64_t segment);
/// Durable with the next flush.
Status NoteZeroed(const RocksDb& db, uint64_t segment, uint64_t contents);

/// Entries that were given other payloads. Their former ones are still in the files.
struct Replaced {
  GroupId group;
  raft::IndexRange indices;
  uint64_t frame = 0;                   // the last one before
  std::vector<uint64_t> segments = {};  // that held former payloads
};
void PutReplaced(const RocksDb& db, const Replaced& replaced, rocksdb::WriteBatch* batch);
void DeleteReplaced(const RocksDb& db, const Replaced& replaced, rocksdb::WriteBatch* batch);
Result<std::vector<Replaced>> ListReplaced(const RocksDb& db);
/// Durable with the next flush.
Status DeleteReplaced(const RocksDb& db, std::span<const Replaced> all);

}  // namespace jangada::storage
