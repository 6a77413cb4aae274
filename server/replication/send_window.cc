#include "server/replication/send_window.h"

#include <algorithm>
#include <utility>

namespace jangada::server {
namespace {

/// The smallest window holds the probes of so many rounds. Elections must go on at a useful pace
/// while other traffic keeps the link's queue full.
constexpr size_t kSmallestWindowProbes = 12;
/// Probes begin after so many rounds without an acknowledgement.
constexpr int kRoundsBeforeProbes = 3;
/// In each round the window grows by this share of itself: quickly while groups wait, and else
/// slowly, so that it does not forget a narrow link at once.
constexpr size_t kBusyGrowthShare = 4;
constexpr size_t kIdleGrowthShare = 16;
/// Beyond it the oldest round is merged into the next.
constexpr size_t kMaxUnacknowledgedRounds = 128;

}  // namespace

bool SendWindow::Admit(GroupId group, size_t cost, int64_t now_us) {
  if (prepaid_.erase(group) > 0) return true;
  if (line_.empty() && HasRoom()) {
    Charge(cost);
    return true;
  }
  if (in_line_.insert(group).second) line_.push_back({.group = group, .since_us = now_us});
  return false;
}

void SendWindow::EndRound(uint64_t round, int64_t now_us, const Limits& limits,
                          const Resend& resend) {
  unacknowledged_.push_back({.number = round,
                             .ended_us = now_us,
                             .covers_us = line_.empty() ? now_us : line_.front().since_us,
                             .cost = std::exchange(sent_, 0)});
  if (unacknowledged_.size() > kMaxUnacknowledgedRounds) {
    const size_t cost = unacknowledged_.front().cost;
    unacknowledged_.pop_front();
    unacknowledged_.front().cost += cost;
  }
  Resize(now_us, limits);
  if (!prepaid_.empty()) prepaid_.clear();
  while (!line_.empty() && HasRoom()) {
    const GroupId group = line_.front().group;
    line_.pop_front();
    in_line_.erase(group);
    if (const size_t cost = resend(group); cost > 0) {
      Charge(cost);
      prepaid_.insert(group);
    }
  }
}

void SendWindow::OnAcknowledged(uint64_t round) {
  rounds_without_acknowledgement_ = 0;
  while (!unacknowledged_.empty() && unacknowledged_.front().number <= round) {
    in_flight_ -= unacknowledged_.front().cost;
    delivered_us_ = unacknowledged_.front().covers_us;
    unacknowledged_.pop_front();
  }
}

void SendWindow::Charge(size_t cost) {
  in_flight_ += cost;
  sent_ += cost;
}

void SendWindow::Resize(int64_t now_us, const Limits& limits) {
  if (now_us - unacknowledged_.front().ended_us >= limits.patience_us) {
    window_ = std::min(window_, in_flight_) / 2;
  } else {
    window_ += window_ / (line_.empty() ? kIdleGrowthShare : kBusyGrowthShare);
  }
  window_ = std::clamp(window_, kSmallestWindowProbes * limits.probe, kLargestWindow);
  const bool is_silent = rounds_without_acknowledgement_ == kRoundsBeforeProbes;
  probe_ = is_silent ? limits.probe : 0;
  if (!is_silent) ++rounds_without_acknowledgement_;
}

}  // namespace jangada::server
