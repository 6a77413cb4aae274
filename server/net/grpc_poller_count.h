// PollerCount: decides how many of gRPC's threads should poll (grpc_pollers.h). One more comes at
// once when they are busy or held up; one goes after a calm second. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace jangada::server {

class PollerCount {
 public:
  static constexpr int64_t kTickUs = 50'000;
  static constexpr int kCalmTicks = 20;

  struct Tick {
    int polling = 1;        // threads that are known to
    double busy_cores = 0;  // of all of them
    bool answered = true;   // the probe of the tick before
  };
  enum class Change : uint8_t { kNone, kMore, kFewer };

  /// A probe costs more than a small request, so it is left out while threads are seen to work a
  /// little: then they are neither blocked nor caught in a long task. On an idle node they work in
  /// every other tick, for the heartbeats.
  bool WantsProbe() const { return wants_probe_; }

  Change OnTick(const Tick& tick) {
    steady_ticks_ = std::exchange(polling_, tick.polling) == tick.polling ? steady_ticks_ + 1 : 0;
    still_ticks_ = tick.busy_cores == 0 ? std::min(still_ticks_ + 1, kStillTicks) : 0;
    wants_probe_ = steady_ticks_ < 2 * kCalmTicks || steady_ticks_ % kTicksBetweenProbes == 0 ||
                   still_ticks_ == kStillTicks || tick.busy_cores > kLight;
    if (!tick.answered || tick.busy_cores > kBusy * tick.polling) {
      calm_ticks_ = 0;
      return Change::kMore;
    }
    const bool one_is_spare = tick.busy_cores < kCalm * std::max(tick.polling - 1, 1);
    calm_ticks_ = one_is_spare ? std::min(calm_ticks_ + 1, kCalmTicks) : 0;
    return calm_ticks_ == kCalmTicks ? Change::kFewer : Change::kNone;
  }

 private:
  // Shares of one core.
  static constexpr double kBusy = 0.7;
  static constexpr double kCalm = 0.5;
  static constexpr double kLight = 0.15;
  /// A thread of gRPC that has had no callback for a second takes a pause.
  static constexpr int kTicksBetweenProbes = 14;
  /// Threads that have not run for so long may be blocked.
  static constexpr int kStillTicks = 2;

  int calm_ticks_ = kCalmTicks;
  int polling_ = 0;
  int still_ticks_ = 0;
  int64_t steady_ticks_ = 0;  // since polling_ changed
  bool wants_probe_ = true;
};

}  // namespace jangada::server
