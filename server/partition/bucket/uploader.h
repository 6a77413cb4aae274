// Uploader: decides when a partition's leader uploads a chunk, and when it writes chunks again, to
// get deleted records out of the bucket or because one is lost. It does one thing at a time. It has
// no timer: the node's rounds drive it, and so do the records that come. On the partition's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/busy_mark.h"
#include "base/lifetime.h"
#include "server/partition/bucket/chunk_upload.h"

namespace jangada::server {

class Uploader {
 public:
  /// It exists while its replica is the ready leader on a node with a bucket.
  explicit Uploader(const PartitionCore& core);
  ~Uploader();
  Uploader(const Uploader&) = delete;
  Uploader& operator=(const Uploader&) = delete;

  void OnBatchApplied(size_t bytes);
  /// `backup`: as the round knows it. The cluster owns it.
  void OnRound(const BackupState& backup);
  /// So many bytes are surely in no chunk.
  void NotePending(int64_t bytes);

  /// The chunk at that offset is missing or damaged, unless it was begun after `version`. If the
  /// disks hold its records, it is uploaded again with all that follow it.
  void OnChunkLost(int64_t offset, const bucket::IndexVersion& version);
  bool is_repairing() const { return lost_.has_value() || chunks_.rewrite().has_value(); }

  /// The first record of a commit that a restore may still abort; INT64_MAX: there is none.
  int64_t FirstPendingOffset() const;
  /// Compaction may go up to this offset without harm to the chunks.
  int64_t cleaning_limit() const;
  /// Uploads until that limit has come so far. An error: it has not.
  void AwaitChunks(int64_t offset, Callback<Status> done);

  /// Chunks are about to take all but a few of the pending records, so tails need not.
  bool is_streaming() const;
  /// Whether no chunk holds a record that was deleted before that date.
  bool HasErased(int64_t date_ms) const;
  int64_t pending_bytes() const { return core_.config().uploads ? pending_bytes_ : 0; }
  bool holds_up_compaction() const;
  /// Why the last upload failed; empty: it did not.
  const std::string& problem() const { return problem_; }

 private:
  struct Waiting {
    int64_t offset = 0;
    Callback<Status> done;
  };

  struct LostChunk {
    int64_t offset = 0;
    bucket::IndexVersion version;
  };

  bool Writes() const;
  int64_t StableBytes() const;
  bool HoldsTrimmedRecords() const;
  bool IsInTheFuture(int64_t date_ms) const;
  bool IsErasureDue() const;
  bool IsChunkDue() const;
  bool IsRewriteDue() const;
  bool MustForget() const;

  void StartDueTask();
  void UploadNext();
  void ReplaceFront();
  void RewriteLost(const LostChunk& lost);
  bucket::BucketCommand WholeRewrite() const;
  void Propose(const bucket::BucketCommand& command);
  /// The uploader has one task at a time. The task ends with this completion.
  Callback<Status> BeginTask();
  void OnTaskEnded(const Status& status);

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  const bucket::BucketState& chunks_ = state_.chunks();
  bucket::Bucket& bucket_ = *core_.options().bucket;
  const Lifetime leadership_;

  BusyMark busy_;
  bool is_paused_ = true;  // until the next round: before the first one, and after a failure
  std::string problem_;
  int64_t pending_bytes_ = 0;  // behind the index that readers use, about
  int64_t pending_since_us_ = 0;
  int64_t erase_ms_ = 0;  // of the backup, as is the next one
  uint32_t first_generation_ = 0;
  int64_t wanted_offset_ = 0;      // an erasure needs chunks up to here
  std::optional<LostChunk> lost_;  // the first that is known
  std::vector<Waiting> waiting_;
};

}  // namespace jangada::server
