// RecordTimes: remembers the timestamp of the first record at or after a consumer group's offset.
// Learning one takes a fetch of a whole batch, perhaps from another node or from the bucket, and a
// stopped group would repeat that at every measurement of its lag. Any thread.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>

#include "base/uuid.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

/// About 30 MB. Beyond, timestamps are fetched each time.
inline constexpr size_t kMaxRecordTimes = 250'000;

class RecordTimes {
 public:
  struct Position {
    Uuid topic_id;
    int32_t partition = 0;
    /// After `jangada recover` an offset may hold another record, but only in a later epoch.
    int32_t leader_epoch = 0;
    int64_t offset = 0;
    friend auto operator<=>(const Position&, const Position&) = default;
  };
  struct Entry {
    std::optional<int64_t> timestamp_ms;  // nullopt: the batch gave none
    /// Where the record lies behind the start of an open transaction: that start. The record may
    /// yet be aborted, so the entry holds only while this is the last stable offset.
    std::optional<int64_t> open_transaction_offset;
    TimePoint fetched_at;
  };

  explicit RecordTimes(size_t capacity = kMaxRecordTimes) : capacity_(capacity) {}

  std::optional<Entry> Find(const Position& position, int64_t last_stable_offset, TimePoint now);
  /// A full table takes no new position.
  void Put(const Position& position, const Entry& entry);
  void ForgetUnusedSince(TimePoint time);

 private:
  struct Slot {
    Entry entry;
    TimePoint used_at;
  };

  const size_t capacity_;
  std::mutex mutex_;
  std::map<Position, Slot> slots_;  // under mutex_
};

}  // namespace jangada::server::grpc_api
