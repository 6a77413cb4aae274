// DueRecordCache: copies of the records that are due soon, taken from batches that were read for
// another record. Due dates do not follow the order of offsets, so without the cache each delayed
// record would cost reading and unpacking its whole batch. On the partition's shard.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "server/partition/queues/batch_window.h"
#include "server/partition/queues/delivery_table.h"

namespace jangada::server::queues {

class DueRecordCache {
 public:
  static constexpr int64_t kAheadMs = 10'000;
  static constexpr size_t kMaxBytes = 16 << 20;

  /// `memory` outlives the cache.
  explicit DueRecordCache(QueueMemory& memory) : memory_(memory) {}
  ~DueRecordCache() { Clear(); }
  DueRecordCache(const DueRecordCache&) = delete;
  DueRecordCache& operator=(const DueRecordCache&) = delete;

  /// Keeps the batch's records that are available or due within kAheadMs, if the batch is unpacked
  /// and there is room.
  void Add(const KeptBatch& batch, const DeliveryTable& table, ClockReading now);
  /// The cached records from `offset` on. Unlike a BatchWindow, it never reports an offset as
  /// empty.
  std::optional<BatchWindow::Extent> Find(int64_t offset) const;
  /// Drops the entries whose records have all been due for a while.
  void Expire(int64_t now_us);
  void Clear();
  bool empty() const { return by_first_offset_.empty(); }

 private:
  struct Entry {
    std::shared_ptr<KeptBatch> batch;
    size_t bytes = 0;
    int64_t expires_us = 0;
  };
  using Map = std::map<int64_t, Entry>;

  bool HasRoom(size_t bytes) const;
  Map::iterator Drop(Map::iterator entry);

  QueueMemory& memory_;
  Map by_first_offset_;  // of the stored batches
  size_t bytes_ = 0;
};

}  // namespace jangada::server::queues
