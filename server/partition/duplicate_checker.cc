#include "server/partition/duplicate_checker.h"

#include <optional>
#include <utility>

#include "base/check.h"
#include "server/partition/record_comparison.h"

namespace jangada::server {
namespace {

Result<DuplicateFinding> FindingOf(const Bytes& batch, const OriginalSearch& search) {
  TRY_ASSIGN(const RecordComparison comparison,
             CompareRecords(batch.view(), search.Originals(), search.log_start_offset()));
  if (comparison.differs) return DuplicateFinding::kOtherRecords;
  if (comparison.equal_records < search.repeated_records()) return DuplicateFinding::kNotFound;
  return DuplicateFinding::kSameRecords;
}

}  // namespace

void DuplicateChecker::Submit(Job job) {
  worker_.Post([self = shared_from_this(), shared = std::make_shared<Job>(std::move(job))] {
    self->waiting_.push_back(shared);
    self->StartWaiting();
  });
}

void DuplicateChecker::StartWaiting() {
  while (running_ < kMaxRunning && !waiting_.empty()) {
    const std::shared_ptr<Job> job = std::move(waiting_.front());
    waiting_.pop_front();
    ++running_;
    Continue(job);
  }
}

void DuplicateChecker::Continue(const std::shared_ptr<Job>& job) {
  if (job->transaction_first_offset > 0 &&
      job->search.max_first_offset() < job->transaction_first_offset) {
    return Finish(*job, DuplicateFinding::kEndedTransaction);
  }
  const std::optional<OriginalSearch::Read> read = job->search.NextRead();
  if (!read) return Finish(*job, FindingOf(job->batch, job->search));
  job->shard->Post([self = shared_from_this(), job, read = *read] {
    job->read(read, [self, job](Result<LogExcerpt> excerpt) {
      self->worker_.Post([self, job, excerpt = std::move(excerpt)] { self->OnRead(job, excerpt); });
    });
  });
}

void DuplicateChecker::OnRead(const std::shared_ptr<Job>& job, const Result<LogExcerpt>& excerpt) {
  if (excerpt.ok()) {
    job->search.OnRead(*excerpt);
    Continue(job);
  } else {
    Finish(*job, excerpt.error());
  }
  StartWaiting();
}

void DuplicateChecker::Finish(Job& job, Result<DuplicateFinding> finding) {
  --running_;
  job.shard->Post([done = std::move(job.done), finding = std::move(finding)]() mutable {
    done(std::move(finding));
  });
}

}  // namespace jangada::server
