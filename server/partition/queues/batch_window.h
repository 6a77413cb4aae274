// BatchWindow: the batches of one read of the log, kept while a queue delivers their records. It
// also knows which offsets of that read hold no record for the queue: transaction markers, aborted
// records, and records that compaction removed. On the partition's shard.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "server/partition/queues/queue_host.h"
#include "server/partition/queues/unpacked_batch.h"

namespace jangada::server::queues {

struct KeptBatch {
  FetchedBatch stored;
  OffsetRange offsets;
  int32_t records = 0;
  bool is_compressed = false;
  bool is_partial = false;  // a copy with only some of the stored batch's records
  std::optional<UnpackedBatch> unpacked = {};

  bool has_holes() const { return records != offsets.size(); }
};

class BatchWindow {
 public:
  struct Extent {
    OffsetRange offsets;
    std::shared_ptr<KeptBatch> batch;  // null: the offsets hold nothing
  };

  /// `memory` outlives the window.
  explicit BatchWindow(QueueMemory& memory) : memory_(memory) {}
  ~BatchWindow() { Clear(); }
  BatchWindow(const BatchWindow&) = delete;
  BatchWindow& operator=(const BatchWindow&) = delete;

  /// Replaces what it holds by the answer to a read from `offset` on.
  void Fill(FetchResult fetched, int64_t offset);
  void Clear();
  /// The extent that begins at `offset`; nullopt if the offset lies outside the window.
  std::optional<Extent> Find(int64_t offset) const;
  /// Accounts for the memory of a batch that was unpacked.
  void Count(size_t bytes);
  OffsetRange covered() const { return covered_; }
  bool empty() const { return covered_.empty(); }
  const std::vector<std::shared_ptr<KeptBatch>>& batches() const { return batches_; }

 private:
  QueueMemory& memory_;
  OffsetRange covered_;
  std::vector<std::shared_ptr<KeptBatch>> batches_;  // ascending
  size_t bytes_ = 0;
};

}  // namespace jangada::server::queues
