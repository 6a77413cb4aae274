// TailSource: a leader's part in its node's tails: the records that no chunk holds yet, what has
// changed of its index and its queues, and up to which date the bucket then has all that it
// acknowledged. Each leader's notes stand alone: the first names everything. The node writes every
// tail that it has collected, however often it must try. On the partition's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "server/partition/bucket/uploader.h"

namespace jangada::server {

/// The fields of a PartitionNote in bucket_objects.proto.
struct TailNote {
  int64_t log_start_offset = 0;
  int64_t empty_at = 0;
  int64_t clean_point = 0;
  std::optional<int64_t> stable_offset = {};
  std::string chunks = {};
  std::string queues = {};
  std::string queues_patch = {};
  std::string block = {};
  int64_t base_offset = 0;  // of the block
  int64_t end_offset = 0;
};

/// What a leader vouches for once the tail is written.
struct TailClaim {
  int64_t complete_ms = 0;  // 0: it has never been complete
  int64_t end_offset = 0;   // of the records in the bucket
  int64_t needs_from_ms = 0;
  bool has_erased = true;  // as the last erasure asks
};

class TailSource {
 public:
  TailSource(const PartitionCore& core, Uploader& uploader) : core_(core), uploader_(uploader) {}

  /// The next tail names everything again.
  void ForgetTails();
  /// A tail of that date is being collected.
  void BeginTail(uint32_t generation, int64_t date_ms);
  /// Whether records wait for a tail.
  bool HasRecords() const;
  /// Reads about `max_bytes` of them, for the next note. `done` runs in a later turn, also if this
  /// source is gone by then.
  void ReadRecords(size_t max_bytes, Callback<size_t> done);
  /// nullopt: nothing has changed.
  std::optional<TailNote> TakeNote(int64_t erase_ms);
  /// After TakeNote.
  TailClaim Claim(int64_t erase_ms);

  /// Why records could not be read; empty: they could.
  const std::string& problem() const { return problem_; }

 private:
  /// At that date (0: an unknown one) the log ended at that offset.
  struct Mark {
    int64_t date_ms = 0;
    int64_t offset = 0;
  };

  int64_t NextOffset() const;
  size_t OnRead(int64_t offset, Result<std::vector<raft::Entry>> read);
  bool IsStale(int64_t noted_ms, int64_t erase_ms) const;
  void NoteQueues(int64_t erase_ms, TailNote* note);

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Uploader& uploader_;
  const Lifetime lifetime_;

  uint32_t generation_ = 0;
  int64_t first_date_ms_ = 0;  // of this leader's tails
  int64_t date_ms_ = 0;        // of the tail that is being collected
  TailNote note_;              // its records
  std::string problem_;

  // What tails have said.
  int64_t tailed_to_ = 0;
  int64_t noted_start_ = -1;
  int64_t noted_clean_point_ = 0;
  std::optional<int64_t> noted_stable_offset_;
  uint64_t noted_serial_ = 0;
  int64_t noted_end_ = 0;  // of the index; also of one that the next note's records follow
  int64_t chunks_noted_ms_ = 0;
  uint64_t noted_queue_changes_ = 0;
  int64_t queues_noted_ms_ = 0;  // when `noted_queues_` was, which is their last whole state
  std::string noted_queues_;
  size_t patch_bytes_ = 0;    // since then
  std::vector<Mark> pieces_;  // that no noted chunk covers: their tails' dates, and their ends

  std::vector<Mark> ends_;  // that the bucket has not reached
  int64_t complete_ms_ = 0;
};

}  // namespace jangada::server
