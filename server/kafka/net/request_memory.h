// RequestMemory: one connection's part in the memory budget of its address. It counts the frame
// under way, hands out the shares of whole requests, and waits for room. On the connection's
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/memory_budget.h"

namespace jangada::server::kafka {

class RequestMemory {
 public:
  /// The bytes of the produces that a closed connection has left at the partitions. They count
  /// until the last is answered, or a client could pile up any amount by connecting again.
  struct LeftBehind {
    std::shared_ptr<MemoryBudget> budget;
    std::vector<BudgetShare> shares = {};
  };

  explicit RequestMemory(std::shared_ptr<MemoryBudget> budget)
      : left_behind_(std::make_shared<LeftBehind>(LeftBehind{std::move(budget)})) {}

  /// Each request under way keeps a copy.
  const std::shared_ptr<LeftBehind>& left_behind() const { return left_behind_; }
  bool full() const { return budget().full(); }
  bool stuck() const { return budget().stuck(); }

  /// Counts bytes that are held already.
  BudgetShare Take(size_t bytes) const {
    budget().Take(bytes);
    return {budget(), bytes};
  }
  /// The frame under way now holds so much.
  void CountFrame(size_t bytes) {
    if (bytes == frame_.bytes()) return;
    frame_ = {};
    frame_ = Take(bytes);
  }
  size_t frame_bytes() const { return frame_.bytes(); }

  /// As MemoryBudget::HasRoom. False: it waits until EndWait, which `wake` must bring about.
  bool HasRoom(bool has_begun, Callback<> wake) {
    is_waiting_ = !budget().HasRoom(has_begun, std::move(wake));
    return !is_waiting_;
  }
  void NoteWaitBegan(int64_t now_us) { waiting_since_us_ = now_us; }
  void EndWait() { is_waiting_ = false; }
  bool is_waiting() const { return is_waiting_; }
  int64_t WaitedUs(int64_t now_us) const { return now_us - waiting_since_us_; }

 private:
  MemoryBudget& budget() const { return *left_behind_->budget; }

  const std::shared_ptr<LeftBehind> left_behind_;
  BudgetShare frame_;
  bool is_waiting_ = false;
  int64_t waiting_since_us_ = 0;
};

}  // namespace jangada::server::kafka
