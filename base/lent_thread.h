// LentThread: a thread that is about to sleep offers itself to the first idle shard that it posts
// to. It then runs that shard's turn at the end of the scope, and the shard's own thread sleeps on.
// A wake-up costs more than a turn with one small message.
#pragma once

#include <cstddef>
#include <utility>

#include "base/callback.h"

namespace jangada {

/// A local variable. The shard is held up from the post to the end of the scope, so nothing in
/// between may wait. No lock may be held at the end of the scope.
class LentThread {
 public:
  /// Beside the work on a larger message a wake-up counts little, and two cores are better.
  static constexpr size_t kSmallBytes = 32 << 10;

  LentThread() : outer_(std::exchange(offered_, this)) {}
  ~LentThread() {
    offered_ = nullptr;
    if (turn_) turn_();
    offered_ = outer_;
  }
  LentThread(const LentThread&) = delete;
  LentThread& operator=(const LentThread&) = delete;

  // For shards.
  static bool IsOffered() { return offered_ != nullptr; }
  /// REQUIRES: IsOffered().
  static void Take(Callback<> turn) { std::exchange(offered_, nullptr)->turn_ = std::move(turn); }

 private:
  static inline thread_local LentThread* offered_ = nullptr;

  LentThread* const outer_;
  Callback<> turn_;
};

}  // namespace jangada
