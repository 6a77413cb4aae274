// DemandShares: divides a budget among a fixed number of users by what each has needed lately.
// Equal shares would leave one busy shard of many with almost nothing. A quarter of the budget is
// still divided equally, so that a user who becomes busy has something to begin with. Any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <vector>

namespace jangada {

class DemandShares {
 public:
  /// REQUIRES: `users` > 0.
  DemandShares(size_t budget, size_t users)
      : budget_(budget), least_(budget / 4 / users), users_(users, User{.share = least_}) {}

  size_t budget() const { return budget_; }
  /// What a user has until it first asks, and always at least.
  size_t least() const { return least_; }

  /// The user's share until its next call, given its demand since the last one. The shares never
  /// add up to more than the budget, so one grows only after others have shrunk.
  size_t Renew(size_t user, size_t demand) {
    const std::lock_guard lock(mutex_);
    User& asker = users_.at(user);
    asker.demand = (asker.demand / 2) + demand;
    double all_weights = 0;
    size_t unused = budget_;
    for (const User& one : users_) {
      all_weights += WeightOf(one);
      unused -= one.share;
    }
    const auto flexible = static_cast<double>(budget_ - (least_ * users_.size()));
    const size_t due = least_ + static_cast<size_t>(flexible * (WeightOf(asker) / all_weights));
    asker.share = std::min(due, asker.share + unused);
    return asker.share;
  }

 private:
  struct User {
    size_t demand = 0;  // each earlier period counts half as much
    size_t share = 0;
  };

  /// Small demands leave the shares about equal.
  double WeightOf(const User& user) const { return static_cast<double>(user.demand + least_ + 1); }

  const size_t budget_;
  const size_t least_;
  std::mutex mutex_;
  std::vector<User> users_;
};

}  // namespace jangada
