#include "server/partition/queues/backlog_trend.h"

#include <utility>

namespace jangada::server::queues {
namespace {

constexpr int64_t kTrendMinuteUs = 60'000'000;
constexpr int64_t kRecentUs = 10 * kTrendMinuteUs;
/// Workers take records in bursts, so the backlog is compared over at least this time.
constexpr int64_t kBetweenObservationsUs = 20'000'000;

}  // namespace

void BacklogTrend::CountFinished(const QueueState& state, int64_t now_us) {
  if (state.accepted_total == accepted_total_ && state.dead_total == dead_total_) return;
  if (minutes_.empty() || now_us - minutes_.back().began_us >= kTrendMinuteUs) {
    std::erase_if(minutes_,
                  [now_us](const Minute& one) { return now_us - one.began_us > kRecentUs; });
    minutes_.push_back({now_us});
  }
  minutes_.back().accepted +=
      state.accepted_total - std::exchange(accepted_total_, state.accepted_total);
  minutes_.back().dead += state.dead_total - std::exchange(dead_total_, state.dead_total);
}

void BacklogTrend::Observe(const QueueBacklog& backlog, int64_t now_us) {
  if (last_ && now_us - last_->at_us < kBetweenObservationsUs) return;
  const int64_t waiting =
      backlog.waiting - backlog.behind_key;  // more workers would not take those
  const bool grows = last_ && waiting > last_->waiting;
  last_ = {now_us, waiting, grows ? last_->growing_since_us : now_us};
}

void BacklogTrend::Fill(int64_t now_us, QueueBacklog* backlog) const {
  for (const Minute& minute : minutes_) {
    if (now_us - minute.began_us > kRecentUs) continue;
    backlog->recently_accepted += minute.accepted;
    backlog->recently_dead += minute.dead;
  }
  if (last_ && backlog->waiting > 0)
    backlog->growing_ms = (last_->at_us - last_->growing_since_us) / 1000;
}

}  // namespace jangada::server::queues
