// When a transaction has been open for long enough to be named, and when for too long. Pure.
#pragma once

#include <cstdint>

namespace jangada::diagnosis {

inline constexpr int64_t kLongTransactionMs = 60'000;
/// After its time-out, for an election and for the abort to reach the partitions.
inline constexpr int64_t kAbortGraceMs = 10'000;

inline bool IsOverdue(int64_t open_ms, int64_t timeout_ms) {
  return open_ms > timeout_ms + kAbortGraceMs;
}

inline bool IsLong(int64_t open_ms, int64_t timeout_ms) {
  return open_ms > kLongTransactionMs || IsOverdue(open_ms, timeout_ms);
}

}  // namespace jangada::diagnosis
