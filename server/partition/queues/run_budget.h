// RunBudget: a bound on the runs of queues, shared by their owners as quotas::UserShares says. Any
// thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <mutex>
#include <string>

#include "server/quotas/user_shares.h"

namespace jangada::server::queues {

class RunBudget {
 public:
  explicit RunBudget(size_t limit) : limit_(limit) {}

  size_t limit() const { return limit_; }
  /// A queue of that owner had `before` runs.
  void Change(const std::string& owner, size_t before, size_t now) {
    if (before == now) return;
    const std::lock_guard lock(mutex_);
    now > before ? shares_.Add(owner, now - before) : shares_.Remove(owner, before - now);
    total_ = shares_.total();
  }
  bool HasRoom(const std::string& owner) const {
    if (total_ < limit_) return true;
    const std::lock_guard lock(mutex_);
    return shares_.RoomOf(owner, limit_) > 0;
  }
  std::string LargestHolder() const {
    const std::lock_guard lock(mutex_);
    return shares_.LargestHolder();
  }

 private:
  const size_t limit_;
  std::atomic<size_t> total_ = 0;
  mutable std::mutex mutex_;
  quotas::UserShares shares_;  // under mutex_
};

}  // namespace jangada::server::queues
