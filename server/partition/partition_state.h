// PartitionState: what a partition's log results in: where it starts and ends, which term wrote
// what, its idempotent producers, open transactions, queues and chunks. A pure function of
// committed entries: equal logs give equal states, whether applied live, replayed after a restart
// or taken from a checkpoint. No clock; time comes in with entries only. Owned by a shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/coding.h"
#include "base/compact_queue.h"
#include "base/result.h"
#include "raft/types.h"
#include "server/bucket/bucket_state.h"
#include "server/bucket/pending_commits.h"
#include "server/partition/compaction_state.h"
#include "server/partition/mirror/log_state.h"
#include "server/partition/open_transactions.h"
#include "server/partition/producers.h"
#include "server/partition/queues/queue_states.h"

namespace jangada::server {

// ---- decisions of the leader, replicated as kCommand entries ----

/// Records below `offset` are no longer part of the log.
struct TrimCommand {
  int64_t offset = 0;
  /// From here to `offset` the log has only markers and aborted records.
  std::optional<int64_t> records_end = {};
  friend bool operator==(const TrimCommand&, const TrimCommand&) = default;
};
struct ExpireProducersCommand {
  std::vector<Producers::Idle> idle;
  friend bool operator==(const ExpireProducersCommand&, const ExpireProducersCommand&) = default;
};
/// No replica has a sound copy of these batches, and an operator has given them up: each replica
/// puts an empty batch in their place.
struct GiveUpCommand {
  struct Batch {
    raft::Position position;
    int64_t base_offset = 0;
    int32_t record_count = 0;
    friend bool operator==(const Batch&, const Batch&) = default;
  };
  std::vector<Batch> batches;  // ascending
  friend bool operator==(const GiveUpCommand&, const GiveUpCommand&) = default;
};
using PartitionCommand =
    std::variant<TrimCommand, ExpireProducersCommand, GiveUpCommand, BeginTransaction,
                 CompactCommand, queues::OpenQueue, queues::CloseQueue, queues::SettleQueue,
                 bucket::BucketCommand, bucket::AdvanceWatermark, MirrorCommand, KeepRecords,
                 Divergence>;
static_assert(std::variant_size_v<PartitionCommand> == 13,
              "programs without a new kind of command stop at it: propose it only where "
              "ClusterMetadata::feature_level is high enough (server/cluster/feature_level.h)");

/// The payload of the entry. Never changes silently: docs/internals/storage-format.md.
Bytes EncodeCommand(const PartitionCommand& command);
/// nullopt for bytes that EncodeCommand of this version did not make.
std::optional<PartitionCommand> DecodeCommand(std::string_view payload);

// ---- the state ----

/// The first offset that a term wrote, for OffsetForLeaderEpoch and the epochs of listed offsets.
struct EpochStart {
  raft::Term term = 0;
  int64_t first_offset = 0;
  friend bool operator==(const EpochStart&, const EpochStart&) = default;
};

/// A batch that holds the greatest timestamp of all that follow it.
struct TimePeak {
  int64_t base_offset = 0;
  int64_t timestamp_ms = -1;
  friend bool operator==(const TimePeak&, const TimePeak&) = default;
};

inline bool operator==(const CompactQueue<TimePeak>& a, const CompactQueue<TimePeak>& b) {
  return std::ranges::equal(a, b);
}

/// What a partition knows of a commit.
struct CommittedRecords {
  int64_t producer_id = 0;
  int64_t first_offset = -1;  // -1: it has no records here
  int64_t marker_offset = 0;

  static size_t bytes() { return 32; }
  static void Fields(auto& m, auto& v) { v(m.producer_id), v(m.first_offset), v(m.marker_offset); }
  friend bool operator==(const CommittedRecords&, const CommittedRecords&) = default;
};

class PartitionState {
 public:
  /// Where timestamps go down for a long time, only the highest peaks are kept.
  static constexpr size_t kMaxPeaks = 128;

  explicit PartitionState(size_t max_producers) : producers_(max_producers) {}

  /// A record batch's producer, if it is idempotent and well-formed, and no marker.
  static std::optional<ProducerBatch> ProducerOf(const raft::Entry& entry);

  void Apply(const raft::Entry& entry);
  /// The same for a command that is decoded already.
  void Apply(const raft::Entry& entry, const PartitionCommand& command);

  /// Offset after the last committed record.
  int64_t high_watermark() const { return high_watermark_; }
  /// Lowest offset that may be read; may lie inside a batch.
  int64_t log_start_offset() const { return log_start_offset_; }
  /// Lowest offset that the disks must hold. Records below it are only in the bucket.
  int64_t local_start_offset() const { return std::max(log_start_offset_, chunks_.local_start()); }
  bool has_remote_records() const { return chunks_.local_start() > log_start_offset_; }
  /// Whether the chunks may have records that compaction has removed from the log.
  bool ChunksHoldCleanedRecords() const;
  bool IsRemote(int64_t offset) const {
    return offset < chunks_.local_start() && offset >= log_start_offset_;
  }
  /// No transaction is open below it.
  int64_t last_stable_offset() const {
    return std::max(log_start_offset_, transactions_.StableOffset(high_watermark_));
  }
  /// After the last record that is committed, or in no transaction.
  int64_t records_end_offset() const { return records_end_offset_; }
  /// From here to the log start offset only markers and aborted records were deleted, so a reader
  /// of committed records that has come so far has missed nothing.
  int64_t deleted_records_end_offset() const { return deleted_records_end_offset_; }
  bool has_transactions() const { return has_transactions_; }
  /// Of the last marker that aborted records, or lost entry that may have; -1: there was none.
  int64_t last_abort_offset() const { return last_abort_offset_; }
  const Producers& producers() const { return producers_; }
  const OpenTransactions& transactions() const { return transactions_; }
  const CompactionState& compaction() const { return compaction_; }
  const queues::QueueStates& queues() const { return queues_; }
  const bucket::BucketState& chunks() const { return chunks_; }
  const bucket::PendingCommits<CommittedRecords>& pending() const { return pending_; }
  const MirrorLogState& mirror() const { return mirror_; }
  /// The term that wrote `offset`; 0 when it was trimmed or is not there.
  raft::Term EpochOf(int64_t offset) const;
  const std::vector<EpochStart>& epochs() const { return epochs_; }
  /// The last term up to `term` that wrote records, and the offset after them; `term` itself and
  /// the log start offset where none is known any more.
  struct TermEnd {
    raft::Term term = 0;
    int64_t end_offset = 0;
  };
  TermEnd EndOf(raft::Term term) const;
  /// The batch with the greatest timestamp; nullopt when nothing may be read. Where it begins below
  /// log_start_offset, all of it may be gone, or the record that it is about.
  std::optional<TimePeak> latest_peak() const;
  /// The same of what comes after that batch.
  std::optional<TimePeak> next_peak() const;
  /// The first peak that no pass has touched; nullopt: none is known.
  std::optional<TimePeak> first_dirty_peak() const;

  /// Its own, versioned encoding; offsets travel beside it in the checkpoint.
  Bytes Encode() const;
  /// An empty `state` is that of a new partition. kDataCorrupt or kUnsupportedVersion.
  Status Restore(std::string_view state, int64_t next_offset, int64_t log_start_offset);

  friend bool operator==(const PartitionState&, const PartitionState&) = default;

 private:
  void ApplyRecords(const raft::Entry& entry);
  void ApplyMarker(const raft::Entry& entry);
  void Trim(const TrimCommand& trim);
  void ApplyBucket(raft::Term term, const bucket::BucketCommand& command);
  Status RestoreLog(uint8_t version, ByteReader& in);

  // 1. 0 <= log_start_offset_ <= high_watermark_; neither goes back.
  int64_t high_watermark_ = 0;
  int64_t log_start_offset_ = 0;
  // 2. Terms and offsets ascend; at most one begins at or below log_start_offset_.
  std::vector<EpochStart> epochs_;
  // 3. Offsets ascend, timestamps descend.
  CompactQueue<TimePeak> peaks_;
  Producers producers_;
  // 4. Until a transaction or a hole is written, none is open, records_end_offset_ is
  // high_watermark_, and checkpoints keep the form that older programs read.
  bool has_transactions_ = false;
  OpenTransactions transactions_;
  int64_t records_end_offset_ = 0;
  int64_t last_abort_offset_ = -1;
  // 5. The same until there is a clean point.
  CompactionState compaction_;
  // 6. At most log_start_offset_. While they are equal, checkpoints leave it out.
  int64_t deleted_records_end_offset_ = 0;
  queues::QueueStates queues_;
  bucket::BucketState chunks_;
  bucket::PendingCommits<CommittedRecords> pending_;
  MirrorLogState mirror_;
};

}  // namespace jangada::server
