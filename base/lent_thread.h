// LentThread: a thread that is about to sleep offers itself to the first idle shard that it posts
// to. At the end of the scope it runs that shard's turn, with all that it has posted there, and the
// shard's own thread sleeps on. A wake-up costs more than a turn with one small message.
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
    if (turn_) RunTurn();
    if (next_) {
      offered_ = this;
      next_();
      offered_ = nullptr;
      if (turn_) turn_();
    }
    offered_ = outer_;
  }
  LentThread(const LentThread&) = delete;
  LentThread& operator=(const LentThread&) = delete;

  /// In a turn that a lent thread runs: it will call `post` after that turn, and offer itself once
  /// more. So an answer reaches its connection on another shard without a wake-up. False, and
  /// `post` stays the caller's: this is no such turn, or one post waits for its end already.
  static bool PostAfterTurn(Callback<>& post) {
    if (in_first_turn_ == nullptr) return false;
    std::exchange(in_first_turn_, nullptr)->next_ = std::move(post);
    return true;
  }

  // For shards.
  static bool IsOffered() { return offered_ != nullptr; }
  /// REQUIRES: IsOffered().
  static void Take(Callback<> turn) { std::exchange(offered_, nullptr)->turn_ = std::move(turn); }

 private:
  void RunTurn() {
    in_first_turn_ = this;
    std::exchange(turn_, nullptr)();
    in_first_turn_ = nullptr;
  }

  static inline thread_local LentThread* offered_ = nullptr;
  static inline thread_local LentThread* in_first_turn_ = nullptr;

  LentThread* const outer_;
  Callback<> turn_;
  Callback<> next_;
};

}  // namespace jangada
