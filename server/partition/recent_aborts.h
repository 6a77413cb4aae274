// RecentAborts: the last aborted transactions of a partition, so that readers near its end need not
// ask the store. A ready leader's own memory; on its shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/compact_queue.h"
#include "storage/log_store.h"

namespace jangada::server {

class RecentAborts {
 public:
  explicit RecentAborts(size_t most) : most_(most) {}

  /// Every abort whose marker lies at `offset` or later will be added.
  void BeginAt(int64_t offset) {
    aborts_.clear();
    complete_from_ = offset;
  }

  void Add(const storage::AbortedTransaction& aborted) {
    aborts_.push_back(aborted);
    if (aborts_.size() <= most_) return;
    complete_from_ = aborts_.front().marker_offset + 1;
    aborts_.pop_front();
  }

  bool Covers(int64_t offset) const { return offset >= complete_from_; }

  /// As LogStore::ReadAborted. REQUIRES: Covers(offset).
  std::vector<storage::AbortedTransaction> Read(int64_t offset, int64_t end_offset) const {
    std::vector<storage::AbortedTransaction> found;
    for (const storage::AbortedTransaction& aborted : aborts_) {
      if (aborted.marker_offset >= offset && aborted.first_offset < end_offset) {
        found.push_back(aborted);
      }
    }
    return found;
  }

 private:
  const size_t most_;
  CompactQueue<storage::AbortedTransaction> aborts_;  // in the order of their markers
  int64_t complete_from_ = 0;
};

}  // namespace jangada::server
