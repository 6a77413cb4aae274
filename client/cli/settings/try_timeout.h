// How the command line shares out its --timeout. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "jangada/options.h"

namespace jangada::client {

/// ClientOptions::try_timeout_ms for a command that may take `timeout_ms`, so that a distant node
/// has time to connect and to answer. The upper bound limits what a node that hangs can cost.
inline int64_t TryTimeoutMs(int64_t timeout_ms) {
  constexpr int64_t kTries = 3;
  constexpr int64_t kLongestTryMs = 8'000;
  return std::clamp(timeout_ms / kTries, ClientOptions().try_timeout_ms, kLongestTryMs);
}

}  // namespace jangada::client
