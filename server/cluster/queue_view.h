// How a queue stands, as its partitions' leaders and its coordinator see it: plain values.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "base/uuid.h"

namespace jangada::server {

/// The offsets from `first` up to, and without, `end`.
struct OffsetRange {
  int64_t first = 0;
  int64_t end = 0;

  int64_t size() const { return end - first; }
  bool empty() const { return end <= first; }
  OffsetRange Within(const OffsetRange& other) const {
    return {std::max(first, other.first), std::min(end, other.end)};
  }
  static void Fields(auto& m, auto& v) { v(m.first), v(m.end); }
  friend auto operator<=>(const OffsetRange&, const OffsetRange&) = default;
};

/// Why a queue cannot go on. The numbers are those of queue.proto.
enum class QueueStallReason : uint8_t {
  kNone = 0,
  kFull = 1,
  kDeadLetters = 2,
  kDamaged = 3,
  kBucket = 4
};

/// One partition of a queue, or the sum of several of one topic.
struct QueueBacklog {
  std::string queue;
  std::string topic;
  int32_t partition = -1;  // -1: a sum
  int32_t partitions = 1;
  int64_t start_offset = -1;  // the first unfinished one; a sum has none
  int64_t end_offset = -1;
  // Numbers of records. Markers and holes count as waiting until a worker has come by.
  int64_t waiting = 0;
  int64_t in_flight = 0;
  int64_t delayed = 0;
  int64_t dying = 0;  // their dead letters are not written yet
  int64_t dead = 0;   // and can be redriven
  int64_t accepted_total = 0;
  int64_t dead_total = 0;
  int64_t lost_total = 0;     // retention or a trim removed them unfinished
  int64_t lost_ago_ms = -1;   // -1: not under this leader
  int64_t oldest_age_ms = 0;  // of those that wait or are in flight
  int64_t stalled_ms = 0;     // for so long records have waited, and none was settled
  bool has_workers = false;   // one has asked within the last minute
  QueueStallReason stall_reason = QueueStallReason::kNone;
  std::string stall_detail = {};
  // Within the last ten minutes, under this leader.
  int64_t recently_accepted = 0;
  int64_t recently_dead = 0;
  int64_t growing_ms = 0;  // for so long `waiting` has grown
  bool delay_exceeds_retention = false;
  int64_t held_back = 0;   // offsets from the first record of an open transaction on
  int64_t behind_key = 0;  // of `waiting`: an earlier record of their key is unfinished

  int64_t unfinished() const { return waiting + in_flight + delayed + dying; }

  void Add(const QueueBacklog& other) {
    partition = -1;
    start_offset = end_offset = -1;
    partitions += other.partitions;
    waiting += other.waiting;
    in_flight += other.in_flight;
    delayed += other.delayed;
    dying += other.dying;
    dead += other.dead;
    held_back += other.held_back;
    behind_key += other.behind_key;
    accepted_total += other.accepted_total;
    dead_total += other.dead_total;
    lost_total += other.lost_total;
    if (lost_ago_ms < 0 || (other.lost_ago_ms >= 0 && other.lost_ago_ms < lost_ago_ms)) {
      lost_ago_ms = other.lost_ago_ms;
    }
    oldest_age_ms = std::max(oldest_age_ms, other.oldest_age_ms);
    stalled_ms = std::max(stalled_ms, other.stalled_ms);
    has_workers = has_workers || other.has_workers;
    recently_accepted += other.recently_accepted;
    recently_dead += other.recently_dead;
    growing_ms = std::max(growing_ms, other.growing_ms);
    delay_exceeds_retention = delay_exceeds_retention || other.delay_exceeds_retention;
    if (other.stall_reason > stall_reason) {
      stall_reason = other.stall_reason;
      stall_detail = other.stall_detail;
    }
  }
};

/// One row for each queue and topic, in their order.
std::vector<QueueBacklog> SumByTopic(std::vector<QueueBacklog> backlogs);

struct AssignedPartitions {
  Uuid topic_id;
  std::string topic;
  std::vector<int32_t> partitions;
};

struct QueueMember {
  std::string id;
  std::string client_id;
  std::string client_host;
  int32_t epoch = 0;
  std::vector<std::string> topics;
  std::vector<AssignedPartitions> assignment = {};
};

}  // namespace jangada::server
