// MoveWindow: which moves of a plan may be under way together. A move takes a few rounds of its
// leader however little it copies, so small ones go in bulk, and are paced by when they begin.
// Large ones go a few at a time, and their leaders limit the copies. Both kinds together keep to
// the rate. Time is an argument; one thread.
#pragma once

#include <cstdint>
#include <optional>

#include "client/cli/balance/balance_plan.h"

namespace jangada::client {

class MoveWindow {
 public:
  enum class Kind : uint8_t {
    kFree,     // copies nothing
    kBulk,     // copies at full speed
    kLimited,  // needs a share of the rate
  };

  static constexpr int64_t kLimitedAtOnce = 8;
  /// Every node applies every move. More at once gain little, and keep the nodes' clients waiting.
  static constexpr int64_t kMovesPerNode = 2;
  static constexpr int64_t kLeastMoves = 24;
  static constexpr int64_t kMostMoves = 512;
  /// A small move copies at most so much time's worth of the rate, and all under way this much.
  static constexpr double kSmallSeconds = 0.25;
  static constexpr double kBulkSeconds = 4;

  /// `rate`: bytes a second. `parallel`: the most moves that copy at once, if the operator said so.
  /// `layout` outlives the window.
  MoveWindow(const Layout& layout, int64_t rate, std::optional<int64_t> parallel, int64_t now_us);

  /// nullopt: not yet. Else the move counts as under way.
  std::optional<Kind> Admit(const Move& move, int64_t now_us);
  /// Its new replicas vote, so the next move may copy while it waits for its preferred leader.
  void OnArrived(const Move& move, Kind kind, int64_t now_us);
  /// REQUIRES: it has arrived.
  void OnDone(Kind kind);

 private:
  bool IsSmall(const Move& move) const;

  const Layout& layout_;
  const double rate_;
  const std::optional<int64_t> parallel_;
  const int64_t most_moves_;

  int64_t unfinished_ = 0;
  int64_t free_ = 0;  // until they are done
  int64_t bulk_ = 0;  // until they have arrived, like the limited ones
  int64_t limited_ = 0;
  int64_t large_ = 0;  // of the limited ones
  int64_t bulk_bytes_ = 0;
  int64_t paid_until_us_;  // by then the rate has covered all that was begun in bulk
};

}  // namespace jangada::client
