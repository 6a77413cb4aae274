// The seeds of tests in virtual time are fixed, but no test may depend on a lucky one. To check
// that, run it with JANGADA_SEED_SHIFT=1, 2, ...: each value gives it other seeds. Any thread.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>

namespace jangada {

/// `seed` itself, unless JANGADA_SEED_SHIFT is set.
inline uint64_t TestSeed(uint64_t seed) {
  constexpr uint64_t kStride = 1'000'003;  // longer than any test's range of seeds
  const char* const shift = std::getenv("JANGADA_SEED_SHIFT");  // NOLINT(concurrency-mt-unsafe)
  return shift == nullptr ? seed : seed + (std::stoull(shift) * kStride);
}

}  // namespace jangada
