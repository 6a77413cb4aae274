// The time by which connections wait and age.
#pragma once

#include <chrono>
#include <cstdint>

namespace jangada::server {

inline int64_t SteadyNowUs() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
}

}  // namespace jangada::server
