// ListeningClock: the monotonic clock of a shard less the time in which it could not run, because
// its process was stopped or starved, or one task took long. Silence is judged by it: whoever could
// not listen knows nothing of the others by that, and what they said meanwhile waits right behind.
//
// It needs a beat: a timer of the shard's that fires every `interval_us`. Until the beat that is
// due has come the clock stands still an interval after it. Owned by its shard.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <ranges>

#include "base/executor.h"

namespace jangada::server {

class ListeningClock {
 public:
  /// `executor` outlives the clock.
  ListeningClock(const Executor& executor, int64_t interval_us)
      : executor_(executor), interval_us_(interval_us) {}

  int64_t NowUs() const {
    const int64_t now_us = executor_.NowUs() - missed_us_;
    return beats_ ? std::min(now_us, beat_due_us_ + interval_us_) : now_us;
  }
  /// The executor's time at which this clock will say `at_us`, if nothing more is missed.
  int64_t ToExecutorUs(int64_t at_us) const { return at_us + missed_us_; }
  /// How much time the shard has missed within the last `span_us` of this clock; never too little.
  int64_t MissedWithinUs(int64_t span_us) const {
    const int64_t now_us = NowUs();
    int64_t missed_us = executor_.NowUs() - ToExecutorUs(now_us);
    for (const Gap& gap : std::views::reverse(gaps_)) {
      if (gap.at_us < now_us - span_us) break;
      missed_us += gap.length_us;
    }
    return missed_us;
  }

  /// The next beat is due at the next multiple of the interval; after how long that is.
  int64_t ArmBeat() {
    const int64_t now_us = NowUs();
    beats_ = true;
    beat_due_us_ = (now_us / interval_us_ + 1) * interval_us_;
    return beat_due_us_ - now_us;
  }
  /// The beat has come.
  void Beat() {
    const int64_t gap_at_us = beat_due_us_ + interval_us_;
    const int64_t gap_us = executor_.NowUs() - ToExecutorUs(gap_at_us);
    if (beats_ && gap_us > 0) NoteGap({gap_at_us, gap_us});
    beats_ = false;
  }

 private:
  struct Gap {
    int64_t at_us = 0;  // by this clock
    int64_t length_us = 0;
  };
  /// Beyond it the oldest gap is added to the next.
  static constexpr size_t kMaxGaps = 64;

  void NoteGap(const Gap& gap) {
    missed_us_ += gap.length_us;
    gaps_.push_back(gap);
    if (gaps_.size() <= kMaxGaps) return;
    gaps_[1].length_us += gaps_[0].length_us;
    gaps_.pop_front();
  }

  const Executor& executor_;
  const int64_t interval_us_;
  int64_t missed_us_ = 0;
  std::deque<Gap> gaps_;
  bool beats_ = false;  // a beat is due
  int64_t beat_due_us_ = 0;
};

}  // namespace jangada::server
