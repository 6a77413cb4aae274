// Choices from a list or a range, by a seeded generator.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/random.h"

namespace jangada::sim {

/// REQUIRES: not empty.
template <class T>
const T& OneOf(const std::vector<T>& all, Random& random) {
  return all[random.Below(all.size())];
}

/// From low to high, each order of magnitude as likely as another. Integers all the way, so that
/// every machine draws the same.
inline int64_t LogUniform(Random& random, int64_t low, int64_t high) {
  int doublings = 0;
  while ((low << (doublings + 1)) <= high) ++doublings;
  const int64_t from = low << random.Below(static_cast<uint64_t>(doublings) + 1);
  return std::min<int64_t>(high,
                           from + static_cast<int64_t>(random.Below(static_cast<uint64_t>(from))));
}

/// In an order of its own.
template <class T>
std::vector<T> Shuffled(std::vector<T> all, Random& random) {
  for (size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[random.Below(i)]);
  return all;
}

}  // namespace jangada::sim
