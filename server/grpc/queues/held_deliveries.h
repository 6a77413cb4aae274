// HeldDeliveries: the records that one worker's stream holds and has not settled. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <vector>

#include "server/cluster/partition_view.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

struct RecordPlace {
  TopicPartition where;
  int64_t offset = 0;
  friend auto operator<=>(const RecordPlace&, const RecordPlace&) = default;
};

class HeldDeliveries {
 public:
  struct Held {
    TimePoint since;      // its delivery, or the worker's last renewal
    TimePoint locked_at;  // the last time that its lock was known to be fresh
  };

  size_t size() const { return held_.size(); }
  /// nullptr: it is not held.
  Held* Find(const RecordPlace& place);
  void Put(const RecordPlace& place, const Held& held) { held_[place] = held; }
  void Erase(const RecordPlace& place) { held_.erase(place); }

  /// Those for which `moment` is `limit` or earlier, ascending.
  std::vector<RecordPlace> OlderThan(TimePoint Held::* moment, TimePoint limit) const;

 private:
  std::map<RecordPlace, Held> held_;
};

}  // namespace jangada::server::grpc_api
