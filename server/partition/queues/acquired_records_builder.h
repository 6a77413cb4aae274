// AcquiredRecordsBuilder: gathers the records that one worker acquires in one response. A batch is
// sent as it is stored, unless the worker gets less than a quarter of it. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "server/partition/queues/batch_window.h"

namespace jangada::server::queues {

class AcquiredRecordsBuilder {
 public:
  /// Whether a worker that gets so many of its records should get a slice, and not all of it.
  static bool IsWorthSlicing(const KeptBatch& batch, int64_t records);

  int64_t records() const { return records_; }
  /// A response holds one copy of each batch, so a partial copy cannot be combined with another
  /// copy.
  bool MayAdd(const KeptBatch& batch) const;
  /// The size of the answer if these records are added.
  size_t BytesWith(const KeptBatch& batch, OffsetRange offsets) const;
  void Add(const std::shared_ptr<KeptBatch>& batch, AcquiredRange range);
  const std::vector<AcquiredRange>& ranges() const { return ranges_; }
  /// Sets `batches` and `ranges`.
  AcquiredRecords Build() &&;

 private:
  struct Part {
    std::shared_ptr<KeptBatch> batch;
    std::vector<OffsetRange> ranges = {};
    int64_t records = 0;
    size_t bytes = 0;  // less than the stored batch's if it is sliced
  };

  static size_t BytesOf(const Part* part, const KeptBatch& batch, OffsetRange more);

  std::map<int64_t, Part> parts_;  // by their base offsets
  std::vector<AcquiredRange> ranges_;
  int64_t records_ = 0;
  size_t bytes_ = 0;
};

}  // namespace jangada::server::queues
