// LongestDelay: looks for a delayed record that retention is going to remove before it is due. A
// queue knows due dates but no timestamps, and cannot read all its delayed records. So it reads two
// whenever they change: the one that falls due last, which a record with too long a delay usually
// is when it arrives, and the oldest, which every record is before retention reaches it. On the
// partition's shard.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "server/partition/queues/queue_core.h"

namespace jangada::server::queues {

class LongestDelay {
 public:
  explicit LongestDelay(const QueueCore& core) : core_(core) {}

  void Search();
  bool ExceedsRetention() const;

 private:
  struct Delayed {
    int64_t offset = -1;
    int64_t due_ms = 0;
    friend bool operator==(const Delayed&, const Delayed&) = default;
  };

  /// From the timestamp of the record's batch to its due date; nullopt: it is not delayed any more.
  std::optional<int64_t> LongestMs() const;
  void Read(const Delayed& delayed);

  const QueueCore& core_;
  std::array<Delayed, 2> read_;
  Delayed longest_;
  int64_t longest_ms_ = 0;
};

}  // namespace jangada::server::queues
