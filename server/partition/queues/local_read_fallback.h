// LocalReadFallback: while the bucket is slow or fails, a queue delivers only records from the
// local disk. The fallback keeps trying to read the missed record from the bucket, and ends when
// that succeeds. On the partition's shard.
#pragma once

#include <cstdint>
#include <string>

#include "base/busy_mark.h"
#include "server/partition/queues/queue_core.h"

namespace jangada::server::queues {

class LocalReadFallback {
 public:
  explicit LocalReadFallback(QueueCore& core) : core_(core) {}

  /// The record at `offset` has not come from the bucket in time.
  void Begin(int64_t offset);
  /// The queue acquires no record below this offset for now.
  int64_t first_offset() const {
    return active_.is_set() ? core_.partition.state().local_start_offset() : 0;
  }
  /// Why the last read from the bucket failed; empty if it did not.
  const std::string& stall_reason() const { return stall_reason_; }

 private:
  void ReadFromBucket(int64_t offset, const BusyMark::Hold& hold);

  QueueCore& core_;
  BusyMark active_;
  std::string stall_reason_;
};

}  // namespace jangada::server::queues
