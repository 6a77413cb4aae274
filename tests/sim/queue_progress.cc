#include "tests/sim/queue_progress.h"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

/// Single empty answers come from leaders that hand over, and after a suspect was returned.
constexpr int kMostEmptyAnswers = 5;
/// A worker asks for up to 20 jobs, and gets up to twice as many to the end of a batch.
constexpr size_t kMostLocksOfRequest = 40;
/// A lock lasts kSimLockMs, but its renewal may be slow on its way.
constexpr int64_t kLongestLockUs = 3 * kSimLockMs * kMs;

}  // namespace

void QueueProgress::OnWritten(int32_t partition, int64_t offset, int64_t due_ms) {
  Partition& jobs = partitions_[partition];
  if (!jobs.delivered_us.contains(offset)) jobs.ready[offset] = {due_ms};
}

void QueueProgress::OnAcquireEnded(int32_t partition, int64_t arrival_us) {
  (void)partitions_[partition].acquiring_us.extract(arrival_us);
}

void QueueProgress::OnDelivered(int32_t partition, int64_t offset) {
  Partition& jobs = partitions_[partition];
  jobs.ready.erase(offset);
  jobs.delivered_us[offset] = jobs.locked_us[offset] = context_.world.now_us();
}

void QueueProgress::OnRenewing(int32_t partition, server::OffsetRange offsets) {
  for (int64_t offset = offsets.first; offset < offsets.end; ++offset) {
    partitions_[partition].locked_us[offset] = context_.world.now_us();
  }
}

void QueueProgress::OnAccepting(int32_t partition, server::OffsetRange offsets) {
  Partition& jobs = partitions_[partition];
  if (jobs.acquiring_us.empty()) return;
  jobs.ready.erase(jobs.ready.lower_bound(offsets.first), jobs.ready.lower_bound(offsets.end));
}

void QueueProgress::OnSettled(int32_t partition, int64_t offset, int64_t arrival_us) {
  Partition& jobs = partitions_[partition];
  if (jobs.delivered_us[offset] < arrival_us) jobs.locked_us.erase(offset);
}

void QueueProgress::OnReleased(int32_t partition, int64_t offset, int64_t arrival_us,
                               int64_t delay_ms) {
  Partition& jobs = partitions_[partition];
  if (jobs.delivered_us[offset] >= arrival_us) return;
  jobs.ready[offset] = {delay_ms > 0 ? context_.NowMs() + delay_ms : 0, delay_ms};
}

void QueueProgress::OnEmptyAnswer(int32_t partition, int64_t log_start_offset) {
  Partition& jobs = partitions_[partition];
  const int64_t now_us = context_.world.now_us();
  jobs.ready.erase(jobs.ready.begin(), jobs.ready.lower_bound(log_start_offset));
  std::erase_if(jobs.locked_us,
                [now_us](const auto& one) { return now_us - one.second > kLongestLockUs; });
  jobs.acquiring_us.erase(jobs.acquiring_us.begin(),
                          jobs.acquiring_us.lower_bound(now_us - kLongestLockUs));
  const auto most_locked = jobs.locked_us.size() + (jobs.acquiring_us.size() * kMostLocksOfRequest);
  if (std::cmp_greater_equal(most_locked, context_.swarm.queues.max_locks)) return;
  if (context_.swarm.bucket.is_on && !calm_ms_) return;
  context_.reached.Count(Rare::kFreeWorkerJudged);
  // The lock of a trimmed job may have any key.
  const bool holds_all = context_.swarm.queues.keys > 0 && !jobs.locked_us.empty() &&
                         jobs.locked_us.begin()->first < log_start_offset;
  const std::set<int64_t> behind_keys = order_.BehindKeys(partition);
  for (auto& [offset, job] : jobs.ready) {
    if (holds_all || behind_keys.contains(offset)) {
      job.passed = 0;
      continue;
    }
    if (job.due_ms > 0 &&
        (!calm_ms_ || std::max(job.due_ms, *calm_ms_ + job.delay_ms) > context_.NowMs()))
      continue;
    if (job.passed++ == 0) job.first_passed_us = now_us;
    if (job.passed <= kMostEmptyAnswers || now_us - job.first_passed_us < kLongestWaitUs) continue;
    return context_.judge.Fail(
        "job-held-up",
        "offset " + std::to_string(offset) + " of partition " + std::to_string(partition) +
            " has waited for " + std::to_string((now_us - job.first_passed_us) / kMs) +
            " ms, in which free workers asked " + std::to_string(job.passed) + " times");
  }
}

}  // namespace jangada::sim
