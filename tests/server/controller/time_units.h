// The controller's tests count time in microseconds.
#pragma once

#include <cstdint>

namespace jangada::server {

inline constexpr int64_t kSecond = 1'000'000;

}  // namespace jangada::server
