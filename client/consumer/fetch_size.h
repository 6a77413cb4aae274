// FetchSize: how many bytes a consumer asks of one partition. Large answers cost a node less for
// each byte, but a slow link cannot carry them before the call times out. Pure; not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "jangada/options.h"

namespace jangada::client {

class FetchSize {
 public:
  /// Each partition may fetch so much, even beside very many others or after many timeouts.
  static constexpr size_t kLeastBytes = 64 << 10;

  /// `options` outlives it.
  explicit FetchSize(const ConsumerOptions& options) : options_(options), bytes_(Most()) {}

  /// `partitions` share the consumer's buffer.
  [[nodiscard]] int32_t Bytes(size_t partitions) const {
    const size_t share = std::min(bytes_, options_.buffer_bytes / partitions);
    return static_cast<int32_t>(std::min(Most(), std::max(kLeastBytes, share)));
  }

  void OnTimeout() { bytes_ = std::max(kLeastBytes, bytes_ / 4); }

  /// Grows only if an answer of twice the size would have come well in time.
  void OnAnswerWithBacklog(int64_t took_us) {
    if (4 * took_us < options_.try_timeout_ms * 1000) bytes_ = std::min(Most(), 2 * bytes_);
  }

 private:
  [[nodiscard]] size_t Most() const { return static_cast<size_t>(options_.fetch_bytes); }

  const ConsumerOptions& options_;
  size_t bytes_;
};

}  // namespace jangada::client
