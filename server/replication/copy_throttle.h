// CopyThrottle: bounds how fast a leader copies its log to new replicas, with a token bucket for
// each. What producers append meanwhile is allowed on top of the rate, so a copy ends however busy
// its partition is. The limit is a lease: a client that vanishes leaves none behind. Owned by its
// replica.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "base/ids.h"

namespace jangada::server {

class CopyThrottle {
 public:
  /// A copy that was held back resumes with the next heartbeat, so a bucket holds more than that.
  static constexpr double kBurstSeconds = 0.25;

  void Limit(int64_t bytes_per_second, int64_t now_us, int64_t lease_us) {
    if (!IsActive(now_us)) buckets_.clear();
    rate_ = static_cast<double>(bytes_per_second);
    until_us_ = now_us + lease_us;
  }
  bool IsActive(int64_t now_us) const { return now_us < until_us_; }

  /// How many bytes may go to `node` now. `appended`: all bytes that this leader has appended.
  size_t Allowance(NodeId node, int64_t now_us, uint64_t appended) {
    Bucket& bucket = buckets_.try_emplace(node, Bucket{0, now_us, appended}).first->second;
    const double earned = rate_ * static_cast<double>(now_us - bucket.at_us) / 1e6;
    const double most = std::max(bucket.bytes, rate_ * kBurstSeconds);
    const auto produced = static_cast<double>(appended - bucket.appended);
    bucket = {std::min(bucket.bytes + earned, most) + produced, now_us, appended};
    return static_cast<size_t>(std::max(bucket.bytes, 0.0));
  }
  /// May exceed the allowance, since an entry is not split; the debt is paid off first.
  void OnSent(NodeId node, size_t bytes) {
    const auto found = buckets_.find(node);
    if (found != buckets_.end()) found->second.bytes -= static_cast<double>(bytes);
  }

 private:
  struct Bucket {
    double bytes = 0;
    int64_t at_us = 0;
    uint64_t appended = 0;
  };

  double rate_ = 0;
  int64_t until_us_ = INT64_MIN;
  std::map<NodeId, Bucket> buckets_;
};

}  // namespace jangada::server
