// StoreReads: the reading calls of a RocksLogStore, on its reader threads. An entry that fails its
// checks is read again from the device, and counts as damaged once the syncer has ruled out that a
// write came in between. The calls are those of LogStore, from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <vector>

#include "base/latency_histogram.h"
#include "storage/rocks/entries/entry_checker.h"
#include "storage/rocks/log_syncer.h"

namespace jangada::storage {

class StoreReads {
 public:
  using Entries = Result<std::vector<raft::Entry>>;

  /// All outlive the reads.
  struct Context {
    const RocksDb& db;
    const ViewTable& views;
    DamageTable& damage;
    LogSyncer& syncer;
  };

  /// `readers` is not empty. `prefetcher`: see ReadAhead.
  StoreReads(const Context& context, std::vector<Executor*> readers, Executor* prefetcher);

  void Read(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
            Callback<Entries> done);
  void ReadOffset(GroupId group, int64_t offset, raft::Index last, size_t max_bytes,
                  Executor& reply_to, Callback<Entries> done);
  void FindTimestamp(GroupId group, int64_t timestamp_ms, raft::Index last, Executor& reply_to,
                     Callback<Result<OffsetAndTime>> done);
  void ReadSparse(GroupId group, Executor& reply_to, Callback<Result<std::vector<SparseRow>>> done);
  void ReadAborted(GroupId group, int64_t offset, int64_t end_offset, Executor& reply_to,
                   Callback<Result<std::vector<AbortedTransaction>>> done);
  void ReadCheckpoint(GroupId group, Executor& reply_to, Callback<Result<Checkpoint>> done);
  void Verify(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
              Callback<Result<LogStore::Verified>> done);

  LatencyCounts latency() const { return latency_.Snapshot(); }

 private:
  /// One try of a read.
  struct Attempt {
    GroupId group;
    bool from_device = false;
    std::optional<raft::Index> suspect = {};  // set by the read: the entry that stopped it
  };
  template <class T>
  using ReadFunction = std::function<T(Attempt&)>;

  /// Readers take turns: a cold read of one group waits for few others, and their number is
  /// bounded.
  Executor& NextReader() { return *readers_[next_reader_++ % readers_.size()]; }
  const RocksReader& ReaderFor(const Attempt& attempt) const {
    return attempt.from_device ? from_device_ : cached_;
  }

  template <class T>
  void ReadAndJudge(GroupId group, Executor& reply_to, Callback<T> done, ReadFunction<T> read);
  Entries ReadNow(Attempt& attempt, ReadLimits limits) const;
  Entries ReadOffsetNow(Attempt& attempt, int64_t offset, ReadLimits limits) const;
  Result<OffsetAndTime> FindTimestampNow(Attempt& attempt, int64_t timestamp_ms,
                                         raft::Index last) const;
  /// On a reader thread; `done` on that or on the syncer's executor.
  void VerifyNow(GroupId group, raft::IndexRange range, size_t max_bytes,
                 Callback<Result<LogStore::Verified>> done);

  // Constant after construction.
  const Context context_;
  const std::vector<Executor*> readers_;
  ReadAhead read_ahead_;
  const RocksReader cached_;
  const RocksReader from_device_;

  std::atomic<size_t> next_reader_ = 0;
  LatencyHistogram latency_;
};

}  // namespace jangada::storage
