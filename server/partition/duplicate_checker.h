// DuplicateChecker: decides for all partitions of a node whether a batch that repeats sequence
// numbers also repeats their records. It searches and compares on an executor of its own; a shard
// only starts the reads. A few checks run at a time, in the order of their submission, which bounds
// the memory of the batches that they find.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/compact_queue.h"
#include "base/executor.h"
#include "base/result.h"
#include "server/partition/original_search.h"

namespace jangada::server {

enum class DuplicateFinding : uint8_t {
  kSameRecords,       // each repeated sequence number has the same record in the log
  kOtherRecords,      // at least one has another
  kEndedTransaction,  // the first belongs to an earlier transaction of the producer
  kNotFound,          // no record differs, but some were not found
};

class DuplicateChecker : public std::enable_shared_from_this<DuplicateChecker> {
 public:
  static constexpr size_t kMaxRunning = 4;

  struct Job {
    Bytes batch;
    OriginalSearch search;
    /// The producer's records below this offset belong to transactions that have ended.
    int64_t transaction_first_offset = 0;
    /// `read` and `done` run there. `read` must answer, also when its partition is gone.
    Executor* shard = nullptr;
    std::function<void(OriginalSearch::Read, Callback<Result<LogExcerpt>>)> read;
    /// An error is that of a read, or kCorruptRecord for a stored batch.
    Callback<Result<DuplicateFinding>> done;
  };

  /// `worker` stops before any shard is destroyed, and outlives them all.
  explicit DuplicateChecker(Executor& worker) : worker_(worker) {}

  /// Any thread. REQUIRES: a shared_ptr owns the checker.
  void Submit(Job job);

 private:
  void StartWaiting();
  void Continue(const std::shared_ptr<Job>& job);
  void OnRead(const std::shared_ptr<Job>& job, const Result<LogExcerpt>& excerpt);
  void Finish(Job& job, Result<DuplicateFinding> finding);

  Executor& worker_;

  // Owned by the worker. A partition submits one job at a time, which bounds the queue.
  CompactQueue<std::shared_ptr<Job>> waiting_;
  size_t running_ = 0;
};

}  // namespace jangada::server
