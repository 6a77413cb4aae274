// SubmissionQueue: how writes and tasks get from any thread to the log syncer, and how long they
// have been waiting for its disk. One of the two places of the store where threads meet under a
// mutex.
#pragma once

#include <atomic>
#include <deque>
#include <mutex>

#include "storage/rocks/syncer/pending_write.h"

namespace jangada::storage {

class SubmissionQueue {
 public:
  /// `writer`: the log syncer's executor.
  explicit SubmissionQueue(const Executor& writer) : writer_(writer) {}

  // ---- any thread ----
  /// True: the writer is idle, so the caller must post a round.
  bool Push(PendingItem item);
  /// The items that no round has taken yet.
  size_t size() const;
  /// How long the writer has been at its current step; 0: it is idle.
  int64_t busy_us() const;

  // ---- the writer's executor ----
  /// Moves all items to the end of `pending`. The appends of a chain become one write, whose
  /// records lie together.
  void MoveTo(std::deque<PendingItem>* pending);
  /// The writer begins another step.
  void NoteProgress() { busy_since_us_ = writer_.NowUs(); }
  /// `left_over`: moved items that the round did not take. True: the caller must post another.
  bool EndRound(size_t left_over);

 private:
  const Executor& writer_;
  std::atomic<int64_t> busy_since_us_ = 0;  // 0: the writer is idle

  mutable std::mutex mutex_;  // guards all below
  std::deque<PendingItem> items_;
  bool round_posted_ = false;
  size_t left_over_ = 0;
};

}  // namespace jangada::storage
