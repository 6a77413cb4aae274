// TieredLog: a partition's committed records, wherever they are: from the local start on they come
// from the replica, and below it from the bucket. On the partition's shard; a `done` may outlive
// the partition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "server/bucket/chunk_reader.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

class TieredLog {
 public:
  using Entries = std::vector<raft::Entry>;
  using FoundChunk = Callback<Result<std::optional<bucket::Extent>>>;

  explicit TieredLog(const PartitionCore& core) : core_(core) {}

  /// As Replica::ReadOffset. It waits for the bucket as long as that takes.
  void Read(int64_t offset, size_t max_bytes, Callback<Result<Entries>> done) const;
  /// The same below the last stable offset, with the aborted transactions among the entries.
  /// Deleted records of the first batch are blanked. kUnavailable: the log has changed meanwhile.
  void ReadStable(int64_t offset, size_t max_bytes,
                  Callback<Result<bucket::RemoteRecords>> done) const;

  // These ask the bucket alone; see ChunkReader.
  void ReadRemote(int64_t offset, size_t max_bytes, int64_t wait_us,
                  Callback<Result<bucket::RemoteRecords>> done,
                  bucket::RemoteReader reader = {}) const;
  void FindChunk(int64_t offset, bucket::ChunkReader::Predicate wanted, FoundChunk done) const;
  void FindCut(int64_t offset, Callback<Result<bucket::IndexCut>> done) const;
  /// Whether the bucket has the chunk now, with a sound footer. It passes the cache by.
  void Verify(const bucket::Extent& chunk, Callback<Status> done) const;
  void SeekTime(int64_t offset, int64_t timestamp_ms,
                Callback<Result<std::optional<int64_t>>> done) const;

 private:
  Result<bucket::RemoteLogPtr> Remote() const;

  const PartitionCore& core_;
};

/// Blanks the records of the first entry that lie below the log start offset.
Status BlankDeletedRecords(int64_t log_start_offset, std::vector<raft::Entry>* entries);

}  // namespace jangada::server
