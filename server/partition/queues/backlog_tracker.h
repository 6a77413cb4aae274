// BacklogTracker: computes the backlog that operators see. It tracks the age of the queue's oldest
// record, when the queue last made progress under this leader, and when it last lost records. On
// the partition's shard.
#pragma once

#include <cstdint>
#include <optional>

#include "server/partition/queues/queue_core.h"

namespace jangada::server::queues {

class BacklogTracker {
 public:
  explicit BacklogTracker(const QueueCore& core)
      : core_(core), progress_us_(core.executor().NowUs()), lost_(core.applied().lost_total) {}

  void OnWorkerRequest() { asked_us_ = core_.executor().NowUs(); }
  void OnProgress() { progress_us_ = core_.executor().NowUs(); }
  /// After each turn in which the queue changed.
  void Update();
  /// Reads the timestamp of the oldest record, if that record has changed since the last call.
  void ReadOldestTimestamp();
  /// Sets every field except the stall reason.
  QueueBacklog Backlog() const;

 private:
  int64_t Waiting() const;

  const QueueCore& core_;
  int64_t progress_us_;
  int64_t lost_;
  std::optional<int64_t> lost_us_;
  std::optional<int64_t> asked_us_;
  bool has_waiting_ = false;
  // A record's age counts from its timestamp, or from the end of its last delay if it had one.
  int64_t oldest_offset_ = -1;  // among those without a delay
  int64_t oldest_ms_ = -1;      // -1: there is none, or it has no date
  std::optional<int64_t> first_fell_due_ms_;
};

}  // namespace jangada::server::queues
