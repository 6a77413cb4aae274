// When the cleaning of a partition has taken long enough to be named. Pure.
#pragma once

#include <cstdint>

namespace jangada::diagnosis {

inline constexpr int64_t kSlowCleaningMs = 600'000;

/// A first pass over a large log takes long and does no harm. It does where half of the log has
/// come since the pass became due.
inline bool IsBacklogGrowing(int64_t dirty_bytes, int64_t log_bytes) {
  return dirty_bytes > log_bytes / 2;
}

}  // namespace jangada::diagnosis
