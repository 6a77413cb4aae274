// DueRecordCache: copies of the records that fall due soon, cut from batches that were read for one
// of them. Dates follow no order of offsets, so without these each record would cost the reading
// and unpacking of its whole batch. On the partition's shard.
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

  /// `memory` outlives them.
  explicit DueRecordCache(QueueMemory& memory) : memory_(memory) {}
  ~DueRecordCache() { Clear(); }
  DueRecordCache(const DueRecordCache&) = delete;
  DueRecordCache& operator=(const DueRecordCache&) = delete;

  /// Keeps the batch's records that are ready or due within kAheadMs, if it is unpacked and there
  /// is room.
  void Add(const KeptBatch& batch, const DeliveryTable& table, ClockReading now);
  /// From `offset` on. Unlike a window, it never says that an offset holds nothing.
  std::optional<BatchWindow::Extent> Find(int64_t offset) const;
  /// Drops those whose records have all been due for a while.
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
  Map by_first_offset_;  // of the batches that they are cut from
  size_t bytes_ = 0;
};

}  // namespace jangada::server::queues
