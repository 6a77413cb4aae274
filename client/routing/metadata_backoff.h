// MetadataBackoff: how long the client waits before it asks about a topic again. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "jangada/options.h"

namespace jangada::client {

class MetadataBackoff {
 public:
  /// So many waits are the shortest. They outlast a handover between busy nodes, whose pause a wait
  /// that doubles from the start would make up to twice as long.
  static constexpr int kShortWaits = 10;

  /// 0 the first time.
  int64_t NextUs(const ClientOptions& options) {
    if (waits_ <= kShortWaits) {
      wait_us_ = waits_++ == 0 ? 0 : options.retry_backoff_ms * 1000;
    } else {
      wait_us_ = std::min(wait_us_ * 2, options.max_retry_backoff_ms * 1000);
    }
    return wait_us_;
  }

  void Reset() { waits_ = 0; }

 private:
  int waits_ = 0;
  int64_t wait_us_ = 0;
};

}  // namespace jangada::client
