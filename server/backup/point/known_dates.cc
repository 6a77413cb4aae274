#include "server/backup/point/known_dates.h"

#include <algorithm>
#include <functional>

namespace jangada::server::backup {

void KnownDates::Add(int64_t date_ms, const TailDirectory& directory, uint64_t next_group) {
  oldest_ms_ = date_ms;
  for (const TailDirectory::Decisions& decisions : directory.decisions()) {
    decisions_[decisions.group()].push_back({date_ms, date_ms - decisions.behind_ms()});
  }
  coordinators_ = std::max(coordinators_, directory.transaction_coordinators());
  const bool has_current_metadata = directory.next_group() != std::numeric_limits<uint64_t>::max();
  if (!has_current_metadata) return;
  topics_ms_ = directory.next_group() > next_group ? 0 : std::max(topics_ms_, date_ms);
  if (directory.transaction_coordinators() == 0 && !without_coordinators_ms_) {
    without_coordinators_ms_ = date_ms;
  }
}

int64_t KnownDates::TopicsMs(int64_t image_ms) const { return std::max(image_ms, topics_ms_); }

int64_t KnownDates::CommitsMs() const {
  int64_t least_ms = std::ssize(decisions_) < coordinators_
                         ? without_coordinators_ms_.value_or(oldest_ms_)
                         : std::numeric_limits<int64_t>::max();
  for (const auto& [group, decisions] : decisions_) {
    least_ms = std::min(least_ms, std::ranges::max(decisions, {}, &Decisions::known_ms).known_ms);
  }
  return least_ms;
}

int64_t KnownDates::DecisionsBefore(uint64_t coordinator, int64_t tail_ms) const {
  const auto found = decisions_.find(coordinator);
  if (found == decisions_.end()) return oldest_ms_;
  const auto earlier =
      std::ranges::upper_bound(found->second, tail_ms, std::greater(), &Decisions::tail_ms);
  return earlier == found->second.end() ? oldest_ms_ : earlier->known_ms;
}

}  // namespace jangada::server::backup
