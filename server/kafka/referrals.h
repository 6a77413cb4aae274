// Referrals: the readers that leaders on this node sent to a follower lately. One that comes back
// with the same offset was not served there, for a reason that the leader may not know: a damaged
// batch, or a network in which it cannot reach that node. It then stays for a while, so that no
// reader goes back and forth without reading. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>

#include "base/ids.h"

namespace jangada::server::kafka {

class Referrals {
 public:
  static constexpr int64_t kRememberUs = 5'000'000;
  static constexpr size_t kMostRemembered = 100'000;

  struct Key {
    uint64_t reader = 0;  // a hash of what the reader is known by
    GroupId partition;
    friend auto operator<=>(const Key&, const Key&) = default;
  };

  void OnSent(const Key& key, int64_t offset, int64_t now_us) {
    const std::lock_guard lock(mutex_);
    if (now_us >= weed_at_us_) {
      std::erase_if(sent_, [now_us](const auto& one) { return one.second.until_us <= now_us; });
      weed_at_us_ = now_us + kRememberUs;
    }
    if (sent_.size() >= kMostRemembered) return;
    sent_[key] = {.offset = offset, .until_us = now_us + kRememberUs};
  }

  /// Whether the leader serves this reader itself, who asks for `offset`.
  bool Stays(const Key& key, int64_t offset, int64_t now_us) {
    const std::lock_guard lock(mutex_);
    const auto found = sent_.find(key);
    if (found == sent_.end() || found->second.until_us <= now_us) return false;
    Sent& sent = found->second;
    if (!sent.came_back && sent.offset == offset) {
      sent = {.offset = offset, .until_us = now_us + kRememberUs, .came_back = true};
    }
    return sent.came_back;
  }

 private:
  struct Sent {
    int64_t offset = 0;
    int64_t until_us = 0;
    bool came_back = false;
  };

  std::mutex mutex_;  // guards the rest
  std::map<Key, Sent> sent_;
  int64_t weed_at_us_ = 0;
};

}  // namespace jangada::server::kafka
