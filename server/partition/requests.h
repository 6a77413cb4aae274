// What clients ask of a partition, and its answers, whatever protocol brought them: plain values.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/cancellation_token.h"
#include "base/uuid.h"
#include "server/cluster/partition_view.h"
#include "server/cluster/producer_identity.h"
#include "server/quotas/download_gate.h"

namespace jangada::server {

/// What a producer says of the transaction that its records or offsets belong to.
struct InTransaction {
  std::string transactional_id;
  /// Transactions v2 and gRPC: the partition or group is added to the transaction, which begins if
  /// none is ongoing. False: the producer says that it has added it before, which is verified.
  bool adds = true;
};

struct ProduceRequest {
  TopicPartition where;
  Bytes batch;  // one RecordBatch v2, as its producer made it; checked here
  /// Then kTimeout; kThrottled if the batch still waited for room: then it is surely not written.
  int64_t timeout_us = 10'000'000;
  /// If it is given: once it is set, a batch that is not in the log yet is refused (kUnavailable).
  std::shared_ptr<const CancellationToken> abandoned = {};
  /// If it is given: it names the records, by their places in the batch, for whose timestamps the
  /// batch is refused, once kInvalidArgument is answered.
  std::shared_ptr<std::vector<int32_t>> mistimed = {};
  /// Required for a batch with the transactional bit; of any other batch it is not looked at. Such
  /// a batch may also get kTransactionAborted and kInvalidTransactionState, and kThrottled where
  /// its coordinator cannot be asked.
  std::optional<InTransaction> transaction = {};
  /// As `mistimed`, for the records that a compacted topic refuses because they have no key.
  std::shared_ptr<std::vector<int32_t>> keyless = {};
  /// A CallerKey (base/workers.h). The batches of one caller keep their order.
  uint64_t caller = 0;
  /// If it is given, the batch is appended only at this offset. Not with a transaction.
  std::optional<int64_t> expected_offset = {};
  /// As `mistimed`, for the jobs that are due later than the topic keeps them.
  std::shared_ptr<std::vector<int32_t>> due_too_late = {};
};

struct ProduceResult {
  int64_t base_offset = 0;
  int64_t log_append_time_ms = -1;  // -1 unless the topic stamps it
  int64_t log_start_offset = 0;
  bool duplicate = false;  // an idempotent producer's batch that was already in the log
  /// Nothing was appended, because the partition ends here and not at the expected offset.
  std::optional<int64_t> other_end = {};
};

struct FetchRequest {
  TopicPartition where;
  int64_t offset = 0;
  size_t max_bytes = 1 << 20;
  bool at_least_one_batch = true;  // however large it is
  size_t min_bytes = 0;            // wait for this much ...
  int64_t max_wait_us = 0;         // ... but no longer than this, then answer what there is
  /// If it is given: once it is set the wait ends, sooner or later, with an answer for nobody.
  std::shared_ptr<const CancellationToken> abandoned;
  /// The log ends at the last stable offset, and FetchResult::aborted is filled in.
  bool read_committed = false;
  /// A follower may answer, if it is in sync. Where it cannot, for whatever reason, it says
  /// kNotLeader; only a leader says kOffsetOutOfRange. It waits no longer than a second.
  bool follower_may_serve = false;
  /// The nodes that are nearer to the reader than this one, the best first. A leader that has a
  /// follower in sync on one of them answers no batches, and names it in FetchResult::read_from.
  std::vector<NodeId> nearer = {};
  /// An internal topic is read as an empty one, of which no answer waits longer than a second.
  bool internal_is_empty = false;
  /// The topic that `offset` belongs to; zero: whichever has the name. The gRPC API checks it.
  Uuid topic_id = {};
  /// Records that come from the bucket are awaited for some seconds beyond `max_wait_us`, and then
  /// it is kUnavailable, as is a bucket that fails. False: at that time the answer is empty, and a
  /// failure is kIoError. The download goes on in both cases.
  bool awaits_bucket = true;
  /// If it is given: while it admits no download the fetch waits, and at `max_wait_us` the answer
  /// is empty.
  std::shared_ptr<quotas::DownloadGate> downloads = {};
};

/// The epoch of all restored records. No reader of the former cluster knows an earlier one.
inline constexpr int32_t kRestoredEpoch = 1;

struct FetchedBatch {
  int64_t base_offset = 0;
  int32_t leader_epoch = 0;
  Bytes bytes;               // as stored: storage::WithBatchOffset makes what a client must see
  bool is_restored = false;  // it was written before the restore from a bucket
};

/// The transactional batches of a producer from `first_offset` up to its next marker.
struct AbortedRecords {
  int64_t producer_id = -1;
  int64_t first_offset = 0;
  friend bool operator==(const AbortedRecords&, const AbortedRecords&) = default;
};

struct FetchResult {
  /// The first may begin before `offset`. Markers and aborted batches are among them.
  std::vector<FetchedBatch> batches;
  int64_t high_watermark = 0;
  int64_t log_start_offset = 0;
  int64_t last_stable_offset = 0;
  /// With read_committed: the aborted transactions that reach into `batches`, in the order of their
  /// markers.
  std::vector<AbortedRecords> aborted = {};
  /// -1, or where reading goes on: after visible_batches.h, or while the bucket is being read.
  int64_t next_offset = -1;
  std::optional<NodeId> read_from = {};  // see FetchRequest::nearer
  Uuid topic_id = {};                    // of the topic that was read; the gRPC API sets it
};

struct ListedOffset {
  int64_t offset = -1;  // -1: no record at or after the timestamp
  int64_t timestamp_ms = -1;
  int32_t leader_epoch = 0;
  // Of the partition, whatever was asked.
  int64_t last_stable_offset = 0;
  int64_t records_end_offset = 0;  // after the last record that is committed, or in no transaction
  int64_t deleted_records_end_offset = -1;  // see PartitionState; -1: not known
};

/// For ListOffsets in place of a timestamp.
inline constexpr int64_t kLatestOffset = -1;
inline constexpr int64_t kEarliestOffset = -2;
inline constexpr int64_t kMaxTimestampOffset = -3;
inline constexpr int64_t kEarliestLocalOffset = -4;
/// The last offset in a chunk, and the one after it; -1 where there is no chunk.
inline constexpr int64_t kLatestUploadedOffset = -5;
inline constexpr int64_t kEarliestPendingUploadOffset = -6;

/// What a reader of committed records is told, who asked for `timestamp_ms`.
inline ListedOffset AsCommitted(ListedOffset listed, int64_t timestamp_ms) {
  if (timestamp_ms == kLatestOffset) {
    listed.offset = listed.last_stable_offset;
  } else if ((timestamp_ms >= 0 || timestamp_ms == kMaxTimestampOffset) &&
             listed.offset >= listed.last_stable_offset) {
    listed.offset = listed.timestamp_ms = -1;
  }
  return listed;
}

/// A producer that a partition remembers (Kafka's DescribeProducers).
struct ProducerDescription {
  ProducerIdentity producer;
  int32_t last_sequence = -1;
  int64_t last_timestamp_ms = -1;
  int64_t transaction_first_offset = -1;  // -1: it has no open transaction with records here
};

/// Where the records of a leader's term end: the offset after the last of them.
struct EpochEnd {
  int32_t epoch = -1;  // -1: no such term yet
  int64_t end_offset = -1;
};

}  // namespace jangada::server
