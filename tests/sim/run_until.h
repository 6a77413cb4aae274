// Lets a world run, for a time or until a condition holds. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>

#include "tests/sim/world.h"

namespace jangada::sim {

inline constexpr uint64_t kAllEvents = std::numeric_limits<uint64_t>::max();

/// Ends early after so many events. False: the run has failed.
inline bool RunWorldFor(World& world, int64_t us, uint64_t events = kAllEvents) {
  const int64_t end_us = world.now_us() + us;
  const uint64_t last = world.events() + std::min(events, kAllEvents - world.events());
  while (world.events() < last && world.Step(end_us)) {
  }
  return !world.stopped();
}

/// False: the condition did not hold in time, or the run has failed.
inline bool RunWorldUntil(World& world, int64_t limit_us, const std::function<bool()>& condition) {
  constexpr int64_t kLookEveryUs = 50'000;
  const int64_t end_us = world.now_us() + limit_us;
  while (world.now_us() < end_us) {
    if (!RunWorldFor(world, kLookEveryUs)) return false;
    if (condition()) return true;
  }
  return false;
}

}  // namespace jangada::sim
