// The units in which file systems count and read.
#pragma once

#include <cstdint>

namespace jangada::storage {

inline constexpr int64_t kStatBlock = 512;  // POSIX: the unit of st_blocks

}  // namespace jangada::storage
