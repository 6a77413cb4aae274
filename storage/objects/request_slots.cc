#include "storage/objects/request_slots.h"

#include <numeric>
#include <utility>

namespace jangada::storage {

void RequestSlots::Acquire(Lane lane, Callback<Status> granted) {
  waiting_[lane].push_back(std::move(granted));
  Grant();
}

void RequestSlots::Release(Lane lane) {
  CHECK_GT(taken_[lane], 0);
  --taken_[lane];
  Grant();
}

void RequestSlots::FailWaiting(Lane lane, const Error& error) {
  for (Callback<Status>& granted : std::exchange(waiting_[lane], {})) granted(error);
}

/// Each call of Acquire or Release makes room for one request at most.
void RequestSlots::Grant() {
  if (std::accumulate(taken_.begin(), taken_.end(), 0) == kSlots) return;
  for (size_t i = 0; i < kLanes; ++i) {
    const size_t lane = (next_lane_ + i) % kLanes;
    if (waiting_[lane].empty() || taken_[lane] == kSlotsOfLane[lane]) continue;
    next_lane_ = lane + 1;
    ++taken_[lane];
    Callback<Status> granted = std::move(waiting_[lane].front());
    waiting_[lane].pop_front();
    return granted({});
  }
}

}  // namespace jangada::storage
