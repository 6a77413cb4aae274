#include "server/partition/compaction_state.h"

#include <algorithm>

namespace jangada::server {

void CompactionState::Apply(const CompactCommand& command, int64_t high_watermark) {
  clean_point_ = std::max(clean_point_, std::min(command.clean_point, high_watermark));
  const int64_t everywhere = std::min(command.cleaned_everywhere, clean_point_);
  if (everywhere > points().cleaned_everywhere) {
    AddStep({everywhere, std::max<int64_t>(command.date_ms, 0)});
  }
  const int64_t horizon = std::min(command.delete_horizon, points().cleaned_everywhere);
  delete_horizon_ = std::max(delete_horizon_, horizon);
  std::erase_if(steps_, [this](const Step& step) { return step.offset <= delete_horizon_; });
}

/// The step that goes lies between the closest neighbours, so the steps stay evenly spread.
void CompactionState::AddStep(Step step) {
  if (!steps_.empty()) step.date_ms = std::max(step.date_ms, steps_.back().date_ms);
  steps_.push_back(step);
  if (steps_.size() <= kMaxSteps) return;
  const auto around = [this](size_t at) { return steps_[at + 1].date_ms - steps_[at - 1].date_ms; };
  size_t closest = 1;
  for (size_t at = 2; at + 1 < steps_.size(); ++at) {
    if (around(at) < around(closest)) closest = at;
  }
  steps_.erase(steps_.begin() + static_cast<std::ptrdiff_t>(closest));
}

int64_t CompactionState::CleanedEverywhereBy(int64_t date_ms) const {
  int64_t offset = delete_horizon_;
  for (const Step& step : steps_) {
    if (step.date_ms <= date_ms) offset = step.offset;
  }
  return offset;
}

}  // namespace jangada::server
