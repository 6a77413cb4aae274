// WriteQueue: the writes of one group on their way to the store, in order. Nothing is written that
// builds on a write which the store refused. Appends that continue each other leave at once, as a
// chain, so that a busy group takes part in every sync. Any other write is in flight alone, and
// what gathers behind it leaves as one. On the group's shard.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/compact_queue.h"
#include "base/executor.h"
#include "storage/log_store.h"

namespace jangada::server {

/// What all queues of a node hold, in bytes of entries. Of thousands of followers that catch up at
/// once, each is sent megabytes before the first are written: beyond a limit they must take no
/// more. Any thread.
class WriteBacklog {
 public:
  explicit WriteBacklog(size_t limit) : limit_(limit) {}

  void Add(size_t bytes) { bytes_ += bytes; }
  void Take(size_t bytes) { bytes_ -= bytes; }
  size_t bytes() const { return bytes_; }
  bool IsFull() const { return bytes_ >= limit_; }

 private:
  const size_t limit_;
  std::atomic<size_t> bytes_ = 0;
};

class WriteQueue {
 public:
  /// `on_error`: a write failed. Nothing more is written until Reset.
  WriteQueue(GroupId group, Executor& executor, storage::LogStore& store, WriteBacklog& backlog,
             Callback<const Error&> on_error);
  ~WriteQueue();

  /// `done` (optional) once `write` and all before it are synced. Its `group` is filled in here.
  void Push(storage::GroupWrite write, Callback<> done);
  /// Forgets what was not answered: none of its callbacks run any more.
  void Reset();

  bool idle() const { return queue_.empty(); }
  /// Runs `done` once nothing is queued or in flight.
  void WhenIdle(Callback<> done);
  bool failed() const { return failed_; }

 private:
  struct Item {
    storage::GroupWrite write;
    std::vector<Callback<>> done;
    size_t bytes = 0;  // that it adds to the backlog
  };

  static constexpr size_t kMaxMergedBytes = 2 << 20;
  static constexpr size_t kMaxInFlight = 64;

  static bool MayMerge(const Item& first, const Item& second);
  static void Merge(Item* first, Item second);
  void Forget(CompactQueue<Item> items);
  bool MaySubmit(const storage::GroupWrite& next) const;
  void Submit();
  void IgnoreWhatIsInFlight();
  void OnDone(const Status& status);
  void RunIfIdle();

  // Constant after construction.
  const GroupId group_;
  Executor& executor_;
  storage::LogStore& store_;
  WriteBacklog& backlog_;
  Callback<const Error&> on_error_;

  // 1. The first in_flight_ of queue_ are in flight.
  // 2. failed_ implies that nothing is in flight.
  CompactQueue<Item> queue_;
  size_t in_flight_ = 0;
  std::shared_ptr<storage::AppendChain> chain_;  // null until the first append
  bool failed_ = false;
  std::vector<Callback<>> when_idle_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // of what is in flight
};

}  // namespace jangada::server
