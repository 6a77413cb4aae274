// BucketState: what the replicas of a partition agree on about the bucket: which chunks hold its
// records, and from where on the disks hold them too. A part of PartitionState, and like that a
// pure function of committed entries.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/bucket/chunk_index.h"

namespace jangada::server::bucket {

/// A decision of the partition's leader.
struct BucketCommand {
  /// Never renumber. Each kind names the fields that it uses.
  enum class Kind : uint8_t {
    kAddChunk = 0,      // chunk, page, delete_horizon, erased_ms; once the upload has succeeded
    kReplaceFront = 1,  // chunk, erased_ms
    kBeginRewrite = 2,  // clean_point, erased_ms: a new index grows until it has caught up
    kTrimLocal = 3,     // offset
    kForget = 4,        // none: no chunk is needed any more
    kEndRestore = 5,    // offset, chunks, queues, is_local
    kRepeat = 6,        // chunks, delete_horizon: the leader's state, after commands were lost
    /// chunks: the leader's state with a truncated index, which grows as after kBeginRewrite.
    kRewriteFrom = 7,
  };
  Kind kind = Kind::kAddChunk;
  std::optional<Extent> chunk = {};
  std::optional<Extent> page = {};
  int64_t offset = 0;
  int64_t clean_point = 0;
  int64_t delete_horizon = 0;  // when the chunk was begun
  int64_t erased_ms = 0;
  std::string chunks = {};  // an encoded BucketState
  std::string queues = {};  // encoded QueueStates
  bool is_local = false;    // the chunks were downloaded

  static void Fields(auto& m, auto& v) {
    v(m.kind), v(m.chunk), v(m.page), v(m.offset), v(m.clean_point), v(m.delete_horizon);
    v(m.erased_ms), v(m.chunks), v(m.queues), v(m.is_local);
  }
  friend bool operator==(const BucketCommand&, const BucketCommand&) = default;
};

/// The rest of the partition's state, as a command meets it.
struct LogPoints {
  uint64_t term = 0;  // of the command's entry
  int64_t log_start_offset = 0;
  int64_t high_watermark = 0;
  int64_t delete_horizon = 0;
};

class BucketState {
 public:
  void Apply(const BucketCommand& command, const LogPoints& log);
  void Trim(int64_t log_start_offset, int64_t high_watermark);
  /// See ChunkIndex::Truncate.
  void Truncate(std::vector<Extent> kept, const Extent& cut, int64_t log_start_offset);
  /// Tombstones below it may go. An index that ends below it could then hold a value and never get
  /// its tombstone, so it is dropped. Leaders avoid that; but one of them may have no bucket.
  void OnDeleteHorizon(int64_t delete_horizon, int64_t log_start_offset);

  /// The index that readers and restores use.
  const ChunkIndex& index() const { return index_; }
  /// The index of a log that is being uploaded again, since it was compacted or a chunk is lost.
  const std::optional<ChunkIndex>& rewrite() const { return rewrite_; }
  /// The index that the next chunk joins.
  const ChunkIndex& growing() const { return rewrite_ ? *rewrite_ : index_; }
  /// Records below it are read from the bucket. It may lie below the log start offset.
  int64_t local_start() const { return local_start_; }
  /// Grows with every decision about a chunk, so a chunk that was begun before can join no index.
  uint64_t serial() const { return serial_; }
  /// Offsets that were deleted before they were in a chunk.
  int64_t missed() const { return missed_; }
  bool is_restored() const { return is_restored_; }
  /// Then checkpoints keep the form that older programs read.
  bool is_unused() const { return serial_ == 0; }

  std::string Encode() const;
  /// nullopt: the bytes are damaged.
  static std::optional<BucketState> Decode(std::string_view bytes);
  /// Of a partition that has no chunk.
  static BucketState Unused(int64_t log_start_offset);

  static void Fields(auto& m, auto& v) {
    v(m.index_), v(m.rewrite_), v(m.local_start_), v(m.serial_), v(m.missed_), v(m.is_restored_);
  }
  friend bool operator==(const BucketState&, const BucketState&) = default;

 private:
  /// Raises the index's version if the chunk was begun at the present one. False: it is stale.
  bool AdvanceVersion(const Extent& chunk, const LogPoints& log);
  void AddChunk(const BucketCommand& command, const Extent& chunk, const LogPoints& log);
  void EndRestore(const BucketCommand& command, const LogPoints& log);
  void Repeat(const BucketCommand& command, const LogPoints& log);
  void RewriteFrom(const BucketCommand& command, const LogPoints& log);
  void Forget(int64_t log_start_offset);

  // 1. local_start_ is at most index_.end_offset, and that at most the high watermark.
  // 2. rewrite_ ends below index_.
  ChunkIndex index_;
  std::optional<ChunkIndex> rewrite_;
  int64_t local_start_ = 0;
  uint64_t serial_ = 0;
  int64_t missed_ = 0;
  bool is_restored_ = false;
};

}  // namespace jangada::server::bucket
