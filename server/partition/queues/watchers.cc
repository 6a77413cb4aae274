#include "server/partition/queues/watchers.h"

#include <algorithm>
#include <vector>

namespace jangada::server::queues {

void Watchers::Add(int64_t deadline_us, std::shared_ptr<const CancellationToken> abandoned,
                   Done done) {
  if (++arrivals_ >= next_sweep_at_) RemoveAbandoned();
  if (by_arrival_.size() >= kMost) {
    return done(
        Error{ErrorCode::kThrottled,
              "20,000 workers wait at this partition already; run fewer, or add partitions"});
  }
  const uint64_t number = ++arrivals_;
  by_arrival_.emplace(number, Watcher{deadline_us, std::move(abandoned), std::move(done)});
  by_deadline_.emplace(deadline_us, number);
}

Watchers::Watcher Watchers::Take(uint64_t number) {
  Watcher watcher = std::move(by_arrival_.extract(number).mapped());
  by_deadline_.erase({watcher.deadline_us, number});
  return watcher;
}

void Watchers::RemoveAbandoned() {
  std::vector<Watcher> abandoned;
  for (auto it = by_arrival_.begin(); it != by_arrival_.end();) {
    const auto one = it++;
    if (one->second.IsAbandoned()) abandoned.push_back(Take(one->first));
  }
  next_sweep_at_ = arrivals_ + std::max(kArrivalsBetweenSweeps, 2 * by_arrival_.size());
  for (Watcher& watcher : abandoned) watcher.done(false);
}

void Watchers::Wake(size_t count) {
  while (count > 0 && !empty()) {
    Watcher watcher = Take(by_arrival_.begin()->first);
    const bool is_there = !watcher.IsAbandoned();
    if (is_there) --count;
    watcher.done(is_there);
  }
}

void Watchers::Expire(int64_t now_us) {
  while (!empty() && by_deadline_.begin()->first <= now_us) {
    Take(by_deadline_.begin()->second).done(false);
  }
}

void Watchers::FailAll(const Error& error) {
  by_deadline_.clear();
  for (auto& [number, watcher] : std::exchange(by_arrival_, {})) watcher.done(error);
}

std::optional<int64_t> Watchers::next_deadline_us() const {
  return empty() ? std::nullopt : std::optional(by_deadline_.begin()->first);
}

}  // namespace jangada::server::queues
