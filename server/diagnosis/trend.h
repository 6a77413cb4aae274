// Trend: a measure as it has been lately, beside what is usual for it. Both are percentiles, so a
// single pause moves neither. Times are of a monotonic clock. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace jangada::diagnosis {

/// REQUIRES: there are values, and `percent` is below 100.
inline int64_t Percentile(std::vector<int64_t> values, size_t percent) {
  const auto place = values.begin() + static_cast<std::ptrdiff_t>(values.size() * percent / 100);
  std::ranges::nth_element(values, place);
  return *place;
}

class Trend {
 public:
  struct Options {
    int64_t window_ms = 16'000;  // "lately"
    size_t fewest_samples = 6;
    size_t percent = 50;  // the percentile that stands for the window
  };
  struct Reading {
    int64_t recent = 0;
    int64_t usual = 0;           // the lower quartile of the last hour
    int64_t raised_for_ms = -1;  // for how long it has been well above that; -1: it is not
  };

  explicit Trend(const Options& options) : options_(options) {}

  /// About once a second at most. REQUIRES: `now_ms` does not fall.
  void Add(int64_t now_ms, int64_t value) {
    constexpr int64_t kHistoryStepMs = 5'000;
    constexpr size_t kHistorySteps = 720;
    constexpr int64_t kRaisedTimes = 4;
    samples_.emplace_back(now_ms, value);
    while (now_ms - samples_.front().first > options_.window_ms) samples_.pop_front();
    if (samples_.size() < options_.fewest_samples) return;
    const int64_t recent = Percentile(Values(now_ms), options_.percent);
    if (history_.empty() || now_ms - history_at_ms_ >= kHistoryStepMs) {
      history_at_ms_ = now_ms;
      history_.push_back(recent);
      if (history_.size() > kHistorySteps) history_.pop_front();
      usual_ = Percentile({history_.begin(), history_.end()}, 25);
    }
    if (recent <= kRaisedTimes * usual_) {
      raised_at_ms_.reset();
    } else if (!raised_at_ms_) {
      raised_at_ms_ = now_ms - options_.window_ms / 2;
    }
  }
  /// Forgets the window, and keeps what is usual.
  void Restart() { samples_.clear(); }

  /// The samples of the window, oldest first.
  std::vector<int64_t> Values(int64_t now_ms) const {
    std::vector<int64_t> values;
    for (const auto& [at_ms, value] : samples_) {
      if (now_ms - at_ms <= options_.window_ms) values.push_back(value);
    }
    return values;
  }
  /// nullopt: the window has too few samples.
  std::optional<Reading> Read(int64_t now_ms) const {
    std::vector<int64_t> values = Values(now_ms);
    if (values.size() < options_.fewest_samples) return std::nullopt;
    return Reading{.recent = Percentile(std::move(values), options_.percent),
                   .usual = usual_,
                   .raised_for_ms = raised_at_ms_ ? now_ms - *raised_at_ms_ : -1};
  }

 private:
  Options options_;
  std::deque<std::pair<int64_t, int64_t>> samples_;  // a time and a value
  std::deque<int64_t> history_;
  int64_t history_at_ms_ = 0;
  int64_t usual_ = 0;
  std::optional<int64_t> raised_at_ms_;
};

}  // namespace jangada::diagnosis
