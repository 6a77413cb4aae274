// HeldDeliveries: the records that one worker's stream has delivered, and that its client has not
// settled. The worker holds their locks, or has lost them. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/cluster/partition_view.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

struct RecordId {
  TopicPartition where;
  int64_t offset = 0;
  friend auto operator<=>(const RecordId&, const RecordId&) = default;
};

class HeldDeliveries {
 public:
  struct Held {
    TimePoint since;          // its delivery, or the worker's last renewal
    TimePoint locked_at;      // the last time that its lock was known to be fresh
    int64_t delivery_id = 0;  // 0: a former stream has delivered it, and the client has not said
    int64_t timestamp_ms =
        -1;  // of its record; -1: it has none, or a former stream has delivered it

    /// A former stream has delivered it, and this one has not renewed its lock yet.
    bool is_unclaimed() const { return locked_at == TimePoint(); }
  };

  struct Lost {
    /// It was not settled in time. It keeps its room until it is, since the client may hang.
    bool is_overdue = false;
    /// Another topic has taken the name of its topic, so its id now names another record.
    bool is_replaced = false;
  };
  /// A client that never settles its lost records must not fill the node's memory.
  static constexpr size_t kMaxLost = 20'000;

  /// Of those whose locks the worker holds.
  size_t size() const { return held_.size(); }
  /// What counts against max_in_flight.
  size_t room_taken() const { return held_.size() + overdue_; }
  /// nullptr: it is not held.
  Held* Find(const RecordId& id);
  /// nullptr: it is not lost.
  const Lost* FindLost(const RecordId& id) const;
  void Put(const RecordId& id, const Held& held);
  void Lose(const RecordId& id, Lost lost);
  /// Whether it is held or lost.
  void Erase(const RecordId& id);
  /// Marks the topic's lost records as replaced, and returns those that are still held.
  std::vector<RecordId> OnTopicReplaced(const std::string& topic);

  /// The records whose `time` is `limit` or earlier, ascending.
  std::vector<RecordId> OlderThan(TimePoint Held::* time, TimePoint limit) const;

 private:
  // No record is in both.
  std::map<RecordId, Held> held_;
  std::map<RecordId, Lost> lost_;
  size_t overdue_ = 0;  // of `lost_`
};

}  // namespace jangada::server::grpc_api
