// ClusterClock: what most nodes take for the date. A machine may come up with a date that is years
// off: by its own clock alone it would delete, on all nodes, what is minutes old, and stamp what is
// new so that another deletes it. Told by the controller's executor about once a second; asked by
// any thread, which it costs a load.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <optional>

#include "base/executor.h"

namespace jangada::server {

class ClusterClock {
 public:
  /// Clocks that are further apart are not both right. A hundred times what a status takes on its
  /// way, so that a slow network is no wrong clock; and little beside any retention, which is hours
  /// or days.
  static constexpr int64_t kFarMs = 120'000;
  static constexpr bool IsFar(int64_t ahead_ms) { return ahead_ms > kFarMs || ahead_ms < -kFarMs; }

  /// By how much most nodes' clocks are ahead of this one's; nullopt: too few are known to say.
  void Tell(const Executor& executor, std::optional<int64_t> ahead_ms) {
    most_less_steady_ms_ =
        ahead_ms ? executor.WallNowMs() + *ahead_ms - executor.NowUs() / 1000 : kUnknown;
  }

  /// This node is the whole cluster: its clock is right, also after its machine was suspended.
  void TellAlone() { most_less_steady_ms_ = kAlone; }

  /// Whether most nodes agree with this one's clock, so that what is old may be deleted. Also wrong
  /// at once where the clock was set since the last Tell.
  bool IsAgreed(const Executor& executor) const {
    const int64_t most = most_less_steady_ms_;
    return most == kAlone || (most != kUnknown && !IsFar(OwnAhead(executor, most)));
  }

  /// Milliseconds since 1970, for what is stamped with the date: by this node's clock, unless most
  /// nodes say that it is wrong.
  int64_t NowMs(const Executor& executor) const {
    const int64_t most = most_less_steady_ms_;
    const int64_t own_ms = executor.WallNowMs();
    if (most == kUnknown || most == kAlone) return own_ms;
    const int64_t ahead_ms = OwnAhead(executor, most);
    return IsFar(ahead_ms) ? own_ms - ahead_ms : own_ms;
  }

  /// For what must not happen early: this node's clock as long as that is within a second of most
  /// nodes', and else theirs. nullopt: too few are known to say.
  std::optional<int64_t> AgreedNowMs(const Executor& executor) const {
    constexpr int64_t kCloseMs = 1'000;
    const int64_t most = most_less_steady_ms_;
    if (most == kUnknown) return std::nullopt;
    const int64_t ahead_ms = most == kAlone ? 0 : OwnAhead(executor, most);
    return executor.WallNowMs() - (ahead_ms > kCloseMs || ahead_ms < -kCloseMs ? ahead_ms : 0);
  }

 private:
  static constexpr int64_t kUnknown = std::numeric_limits<int64_t>::min();
  static constexpr int64_t kAlone = kUnknown + 1;

  static int64_t OwnAhead(const Executor& executor, int64_t most_less_steady_ms) {
    return executor.WallNowMs() - executor.NowUs() / 1000 - most_less_steady_ms;
  }

  /// Most nodes' date less this machine's monotonic clock, which nobody sets.
  std::atomic<int64_t> most_less_steady_ms_ = kUnknown;
};

}  // namespace jangada::server
