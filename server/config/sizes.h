// The units in which options state sizes.
#pragma once

#include <cstdint>
#include <limits>

namespace jangada::server {

inline constexpr int64_t kKiB = 1 << 10;
inline constexpr int64_t kMiB = 1 << 20;
inline constexpr int64_t kGiB = 1 << 30;
inline constexpr int64_t kTiB = int64_t{1} << 40;
inline constexpr int64_t kMaxInt = std::numeric_limits<int64_t>::max();

}  // namespace jangada::server
