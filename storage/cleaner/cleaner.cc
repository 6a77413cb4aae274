#include "storage/cleaner/cleaner.h"

#include <algorithm>
#include <utility>

namespace jangada::storage {
namespace {

/// A job that has waited so long goes before any new one.
constexpr double kPatienceUs = 60e6;

}  // namespace

void Cleaner::Submit(CleaningJob job) {
  context_.executor.Post([this, job = std::move(job)]() mutable {
    std::erase_if(waiting_,
                  [](const auto& one) { return one.job.progress->cancelled.cancelled(); });
    waiting_.push_back({std::move(job), context_.executor.NowUs()});
    RunNext();
  });
}

void Cleaner::SetMaxBytesPerSecond(int64_t bytes) {
  context_.executor.Post([this, bytes] { options_.max_bytes_per_second = bytes; });
}

void Cleaner::RunNext() {
  if (job_ != nullptr || waiting_.empty()) return;
  const auto next = std::ranges::max_element(waiting_, {}, [](const Waiting& one) {
    return one.job.dirty_ratio - static_cast<double>(one.since_us) / kPatienceUs;
  });
  job_ = std::make_unique<CleaningJob>(std::move(next->job));
  waiting_.erase(next);
  Result<KeyHasher> hasher = KeyHasher::Make();
  if (!hasher.ok()) return OnEnded(hasher.error());
  pass_ = std::make_unique<CleaningPass>(context_, *job_, *std::move(hasher));
  pass_->Run([this](const Result<CleanedMark>& mark) { OnEnded(mark); });
}

/// In a later task, because the pass is calling.
void Cleaner::OnEnded(const Result<CleanedMark>& mark) {
  context_.executor.Post([this, mark] {
    pass_.reset();
    std::exchange(job_, nullptr)->done(mark);
    RunNext();
  });
}

}  // namespace jangada::storage
