// LocalReadFallback: while the bucket is slow or fails, a queue goes on with the records on the
// disks. The detour asks for the record that it missed, and ends once that has come. On the
// partition's shard.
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
  /// The queue takes no record below it for now.
  int64_t first_offset() const {
    return active_.is_set() ? core_.partition.state().local_start_offset() : 0;
  }
  /// Why the last try has failed; empty: none has.
  const std::string& stall_reason() const { return stall_reason_; }

 private:
  void ReadFromBucket(int64_t offset, const BusyMark::Hold& hold);

  QueueCore& core_;
  BusyMark active_;
  std::string stall_reason_;
};

}  // namespace jangada::server::queues
