// What workers and operators ask of one partition of a queue, and its answers, whatever protocol
// brought them: plain values.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/queue_view.h"
#include "server/partition/requests.h"

namespace jangada::server {

inline constexpr size_t kMaxQueueMemberBytes = 256;
inline constexpr size_t kMaxFailureReasonBytes = 500;

/// Names a worker: its queue, its member id, and the partition that it addresses.
struct QueueWorkerRef {
  std::string queue;
  std::string member;
  TopicPartition where;
  /// Tells a gRPC worker's present stream from its former ones. 0: a worker of Kafka's protocol,
  /// whose client gives its records up when the partition's leader changes.
  int64_t stream = 0;
};

struct AcquireRecords {
  QueueWorkerRef worker;
  int64_t max_records = 1;
  /// If false, up to twice `max_records` are acquired where that avoids splitting a batch.
  bool is_exact = true;
  size_t max_bytes = 1 << 20;  // the first batch comes however large it is
  /// Optional. If it is cancelled before the answer, the acquired records are made available again.
  std::shared_ptr<const CancellationToken> abandoned = {};
};

struct AcquiredRange {
  OffsetRange offsets;         // each has a record
  int32_t delivery_count = 0;  // including this delivery
};

struct AcquiredRecords {
  std::vector<FetchedBatch> batches = {};  // ascending; they may hold other records, too
  std::vector<AcquiredRange> ranges = {};  // ascending
  int64_t lock_ms = 0;
  /// The one record has failed so often that it may be what kills its workers.
  bool is_suspect = false;
  bool has_more = false;
};

/// Waits until the partition may have records for a worker. Few waiters are woken for a record.
struct WatchQueue {
  QueueWorkerRef worker;
  int64_t max_wait_us = 0;
  std::shared_ptr<const CancellationToken> abandoned = {};
};

/// Up to kRenew, these are the numbers of Kafka's protocol.
enum class AcknowledgeType : uint8_t {
  kGap = 0,  // there is no record at these offsets
  kAccept = 1,
  kRelease = 2,
  kReject = 3,
  kRenew = 4,
  kReturn = 5,  // the work has not begun, so the delivery does not count
};

struct Acknowledgement {
  OffsetRange offsets;
  AcknowledgeType type = AcknowledgeType::kAccept;
  /// With kRelease it replaces the queue's back-off, and with kReturn it postpones the records.
  std::optional<int64_t> delay_ms = {};
  int32_t delivery_count = 0;  // it concerns only that delivery; 0: any
  std::string reason = {};     // why the work has failed
  /// The worker's node sends it by itself. The worker may have moved on to another node, so it
  /// concerns only the locks that this stream has acquired or renewed last.
  bool is_by_node = false;
};

struct AcknowledgeRecords {
  QueueWorkerRef worker;
  std::vector<Acknowledgement> acknowledgements = {};
  bool releases_rest = false;  // the member leaves: its other records are released
};

struct Acknowledged {
  /// Offsets that the member did not hold. The others are settled, on a majority of the replicas.
  std::vector<OffsetRange> not_held = {};
  int64_t lock_ms = 0;
};

/// What an operator asks of a partition's leader. Each waits until the queue is open there.
struct QueueOrder {
  /// Never renumber: these are on the wire.
  enum class Kind : uint8_t {
    kAwaitOpen = 0,
    kFindStart = 1,  // answers where kReset would begin
    kReset = 2,      // all from the start on is unfinished and undelivered, all before is finished
    kRedrive = 3,    // dead records are unfinished and undelivered again
    kRedriveChosen = 4,
    kDiscardChosen = 5,  // dead records are finished
    kListDead = 6,       // from `offset` on
  };
  Kind kind = Kind::kAwaitOpen;
  std::string queue;
  TopicPartition where;
  std::optional<int64_t> offset = {};      // the start, moved into the log if it lies outside
  int64_t timestamp_ms = kEarliestOffset;  // else, as for ListOffset
  std::vector<OffsetRange> chosen = {};
};

struct ListedDeadRecord {
  int64_t offset = 0;
  std::string reason = {};
};

struct QueueOutcome {
  int64_t start_offset = -1;
  int64_t redriven = 0;
  int64_t still_dead = 0;  // a redrive or a list has stopped before them
  /// Dead records that cannot be redriven, since they were deleted or forgotten.
  int64_t gone = 0;
  std::vector<OffsetRange> gone_offsets = {};  // of the last of those
  std::string stop_cause = {};
  int64_t discarded = 0;
  std::vector<ListedDeadRecord> dead = {};
};

}  // namespace jangada::server
