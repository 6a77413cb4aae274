// HeldDeliveries: the records that one worker's stream holds and has not settled. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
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
    TimePoint since;      // its delivery, or the worker's last renewal
    TimePoint locked_at;  // the last time that its lock was known to be fresh
  };

  size_t size() const { return held_.size(); }
  /// nullptr: it is not held.
  Held* Find(const RecordId& id);
  void Put(const RecordId& id, const Held& held) { held_[id] = held; }
  void Erase(const RecordId& id) { held_.erase(id); }

  /// The records whose `time` is `limit` or earlier, ascending.
  std::vector<RecordId> OlderThan(TimePoint Held::* time, TimePoint limit) const;

 private:
  std::map<RecordId, Held> held_;
};

}  // namespace jangada::server::grpc_api
