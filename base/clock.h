// The clocks of the system, for code that measures a thread or the process. Code on an executor
// asks that for the time, so that it can be simulated.
#pragma once

#include <cstdint>
#include <ctime>

namespace jangada {

/// 0 for the clock of a thread that has ended.
inline int64_t ClockUs(clockid_t clock) {
  timespec time{};
  if (clock_gettime(clock, &time) != 0) return 0;
  return int64_t{time.tv_sec} * 1'000'000 + time.tv_nsec / 1'000;
}

inline constexpr int64_t kMinuteUs = 60'000'000;

}  // namespace jangada
