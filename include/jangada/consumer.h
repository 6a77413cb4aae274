// Consumer: reads partitions, each from a start of its own, straight from their leaders, and reads
// ahead of Poll. It continues across changes of leaders; it checks every batch's CRC and its
// offsets: of each partition Poll returns every record once, in order. Offsets have holes where
// transactions wrote, since their markers and aborted records are left out, and where compaction
// removed records. To share partitions in a consumer group, see group_consumer.h.
//
// Threads: safe to share; pieces of one partition that several threads poll at once go to them in
// order. No call may be made from a producer's callback.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jangada/cluster.h"
#include "jangada/options.h"
#include "jangada/record.h"
#include "jangada/result.h"

namespace jangada::client {

class Client;
struct Core;

/// Where reading begins.
class Start {
 public:
  /// The log start offset.
  static Start Earliest() { return Start(OffsetQuery::At::kEarliest, 0); }
  /// The end. Each partition's leader is asked for it at once; Position has the answer.
  static Start Latest() { return Start(OffsetQuery::At::kLatest, 0); }
  /// The first record whose timestamp is this or later, in ms since 1970 UTC; the end if none is.
  static Start Time(int64_t timestamp_ms) {
    return Start(OffsetQuery::At::kTimestamp, timestamp_ms);
  }
  static Start Offset(int64_t offset) { return Start(offset); }
  /// An offset of the topic with this id. Reading fails with kUnknownTopic if another topic has its
  /// name.
  static Start Offset(int64_t offset, std::string topic_id) {
    return Start(offset).InTopic(std::move(topic_id));
  }
  /// The same for any start. An empty id stands for whichever topic has the name.
  Start InTopic(std::string topic_id) const {
    Start start = *this;
    start.topic_id_ = std::move(topic_id);
    return start;
  }

  /// nullopt: a node must be asked.
  std::optional<int64_t> offset() const { return offset_; }
  OffsetQuery::At at() const { return at_; }
  int64_t timestamp_ms() const { return timestamp_ms_; }
  const std::string& topic_id() const { return topic_id_; }

 private:
  explicit Start(int64_t offset) : offset_(offset) {}
  Start(OffsetQuery::At at, int64_t timestamp_ms) : at_(at), timestamp_ms_(timestamp_ms) {}

  std::optional<int64_t> offset_;
  OffsetQuery::At at_ = OffsetQuery::At::kEarliest;
  int64_t timestamp_ms_ = 0;
  std::string topic_id_;
};

/// Consecutive records of one partition.
struct ConsumedRecords {
  TopicPartition where;
  std::vector<Record> records;
  int64_t high_watermark = 0;  // the newest that was read ahead
  int64_t log_start_offset = 0;
  int64_t next_offset = 0;    // where reading goes on after these records: the offset to commit
  std::string topic_id = {};  // to commit with it; empty: the node did not name it
};

class Consumer {
 public:
  /// `client` outlives it. Reads nothing yet.
  Consumer(Client& client, ConsumerOptions options);
  /// Ends the reading; what was read ahead is dropped. Not while another thread is in a call.
  ~Consumer();
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  // These wait for no node, only for the client's own thread, which runs the producers' callbacks:
  // not to be called from those. Poll returns a partition's errors.

  /// Reads the partition from `start` on. One that was read already continues from there: what was
  /// read ahead is forgotten.
  void Assign(const TopicPartition& where, Start start);
  void Assign(const TopicPartition& where, int64_t offset);
  /// Reads every partition of the topic from `start` on, and those that it gets later from their
  /// beginning.
  void AssignTopic(const std::string& topic, Start start);
  void Unassign(const TopicPartition& where);
  void UnassignTopic(const std::string& topic);

  /// Assign for a partition that is read already, and stays paused if it was. kNotFound: it is not
  /// assigned.
  Status Seek(const TopicPartition& where, Start start);

  /// Poll returns nothing of a paused partition; what was read ahead is read again later.
  /// kNotFound: it is not assigned.
  Status Pause(const TopicPartition& where);
  Status Resume(const TopicPartition& where);

  /// The partitions that are read now. Those of a topic come a moment after AssignTopic.
  std::vector<TopicPartition> assignment() const;

  /// The offset from which Poll goes on in this partition; it passes holes also while Poll returns
  /// no record. nullopt: the partition is not assigned, or its start is being asked for.
  std::optional<int64_t> Position(const TopicPartition& where) const;

  /// The next records of some partition: all that are read ahead, up to about `fetch_bytes` as
  /// stored. None when the timeout passed. Blocks up to `timeout_ms`.
  /// An error ends the reading of one partition, which its message names; the others go on:
  /// kUnknownTopic (also: deleted, or deleted and recreated), kOffsetOutOfRange, kDataCorrupt (a
  /// batch failed its CRC, or offsets are missing), kInvalidArgument (the consumer's options),
  /// kFailedPrecondition (the cluster was restored from a backup, so the position is void).
  /// Transient errors (no leader, a broken connection) are retried.
  Result<ConsumedRecords> Poll(int64_t timeout_ms);

  /// Poll for work that must end in time, such as a transaction: it returns at most `max_records`,
  /// and the position stays before the others. The bound holds while one thread polls at a time.
  /// kInvalidArgument: `max_records` is below 1.
  Result<ConsumedRecords> PollAtMost(int32_t max_records, int64_t timeout_ms);

  /// Ends a Poll that waits, or else the next one: it returns no records. Not from a signal
  /// handler.
  void Wakeup();

  /// What reading waits for at present, for display; empty: nothing is wrong.
  std::string trouble() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
  Core& core_;
};

}  // namespace jangada::client
