// Arithmetic on ranges of indices. Plain functions; any thread.
#pragma once

#include <algorithm>

#include "raft/types.h"

namespace jangada::storage {

inline raft::IndexRange Intersection(raft::IndexRange a, raft::IndexRange b) {
  return {std::max(a.first, b.first), std::min(a.last, b.last)};
}

/// The smallest range that holds both.
inline raft::IndexRange Hull(raft::IndexRange a, raft::IndexRange b) {
  if (a.empty() || b.empty()) return a.empty() ? b : a;
  return {std::min(a.first, b.first), std::max(a.last, b.last)};
}

}  // namespace jangada::storage
