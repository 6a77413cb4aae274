// Lengths of virtual time, in microseconds.
#pragma once

#include <cstdint>

namespace jangada::sim {

inline constexpr int64_t kMs = 1'000;
inline constexpr int64_t kSecond = 1'000'000;

}  // namespace jangada::sim
