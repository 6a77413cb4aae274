// Watchers: the workers that wait until a queue has records in one partition. They are woken in the
// order in which they came. Cancelled waits are removed as new ones are added. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/callback.h"
#include "base/cancellation_token.h"
#include "base/result.h"

namespace jangada::server::queues {

class Watchers {
 public:
  /// True: there may be records. False: the time is up.
  using Done = Callback<Result<bool>>;
  static constexpr size_t kMost = 20'000;

  void Add(int64_t deadline_us, std::shared_ptr<const CancellationToken> abandoned, Done done);
  /// Wakes `count` workers. Cancelled waits do not count.
  void Wake(size_t count);
  void Expire(int64_t now_us);
  void FailAll(const Error& error);

  bool empty() const { return by_arrival_.empty(); }
  std::optional<int64_t> next_deadline_us() const;

 private:
  struct Watcher {
    int64_t deadline_us = 0;
    std::shared_ptr<const CancellationToken> abandoned;
    Done done;
    bool IsAbandoned() const { return abandoned != nullptr && abandoned->cancelled(); }
  };
  static constexpr size_t kArrivalsBetweenSweeps = 64;

  Watcher Take(uint64_t number);
  void RemoveAbandoned();

  std::map<uint64_t, Watcher> by_arrival_;
  std::set<std::pair<int64_t, uint64_t>> by_deadline_;
  uint64_t arrivals_ = 0;
  uint64_t next_sweep_at_ = kArrivalsBetweenSweeps;  // an arrival's number
};

}  // namespace jangada::server::queues
