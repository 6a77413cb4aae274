#include "storage/cleaner/cleaning_pass.h"

#include <algorithm>
#include <utility>

#include "storage/cleaner/key_scan.h"

namespace jangada::storage {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
/// So much time that the pass has spent on other things counts towards its pace.
constexpr int64_t kBurstUs = 20'000;
/// For the replica to tell of a trim that the store has done.
constexpr int64_t kAwaitTrimUs = 50'000;

/// A short log needs no large table.
size_t SlotsFor(const CleanerOptions& options, const CleaningJob& job) {
  const size_t most =
      std::min(options.memory_bytes / Survivors::kBytesPerSlot, Survivors::kMaxSlots);
  const auto records =
      static_cast<size_t>(std::max<int64_t>(job.clean_point - job.first_offset, 0));
  return std::max(Survivors::kMinSlots, std::min(most, 2 * std::min(records, most)));
}

size_t BytesOf(const std::vector<raft::Entry>& entries) {
  size_t bytes = 0;
  for (const raft::Entry& entry : entries) bytes += entry.size();
  return bytes;
}

}  // namespace

CleaningPass::CleaningPass(const Context& context, CleaningJob& job, KeyHasher hasher)
    : context_(context),
      job_(job),
      hasher_(std::move(hasher)),
      survivors_(SlotsFor(context.options, job), context.scratch, job.progress->cancelled) {}

void CleaningPass::Run(Callback<Result<CleanedMark>> done) {
  done_ = std::move(done);
  began_us_ = paid_until_us_ = context_.executor.NowUs();
  Continue();
}

void CleaningPass::ContinueAfter(size_t bytes) {
  const int64_t rate = context_.options.max_bytes_per_second;
  const int64_t now_us = context_.executor.NowUs();
  paid_until_us_ = std::max(paid_until_us_, now_us - kBurstUs);
  if (rate > 0) paid_until_us_ += static_cast<int64_t>(bytes) * kSecondUs / rate;
  if (paid_until_us_ <= now_us) return context_.executor.Post([this] { Continue(); });
  context_.executor.After(paid_until_us_ - now_us, [this] { Continue(); });
}

void CleaningPass::Continue() {
  if (job_.progress->cancelled.cancelled()) {
    return done_(Error{ErrorCode::kUnavailable, "the pass was cancelled"});
  }
  if (rewriter_ != nullptr && rewritten_ < entries_.size()) return Rewrite();
  if (!at_end_) return Read();
  if (rewriter_ == nullptr) {
    if (const Status sorted = survivors_.Finish(); !sorted.ok()) return done_(sorted.error());
    rewriter_ = std::make_unique<EntryRewriter>(survivors_, job_.clean_point, job_.delete_horizon);
    entries_.clear();
    next_ = 0;
    at_end_ = false;
    return Read();
  }
  if (rewriter_->step_entries() > 0) return WriteStep();
  done_(CleanedMark{.clean_point = job_.clean_point,
                    .first_expiring = rewriter_->first_expiring(),
                    .duration_ms = (context_.executor.NowUs() - began_us_) / 1000,
                    .removed_records = rewriter_->removed_records()});
}

void CleaningPass::Read() {
  entries_.clear();
  rewritten_ = 0;
  next_ = std::max(next_, job_.progress->first_index.load());
  at_end_ = next_ > job_.last_index;
  if (at_end_) return ContinueAfter(0);
  context_.store.Read(job_.group, {next_, job_.last_index}, context_.options.read_bytes,
                      context_.executor,
                      [this](Result<std::vector<raft::Entry>> read) { OnRead(std::move(read)); });
}

void CleaningPass::OnRead(Result<std::vector<raft::Entry>> read) {
  if (read.ok() ? read->empty() : read.error().code == ErrorCode::kNotFound) {
    context_.executor.After(kAwaitTrimUs, [this] { Continue(); });
    return;
  }
  if (!read.ok()) return done_(read.error());
  entries_ = *std::move(read);
  read_bytes_ = BytesOf(entries_);
  job_.progress->read_bytes += read_bytes_;
  const raft::Entry& last = entries_.back();
  next_ = last.index + 1;
  at_end_ = last.base_offset + last.record_count >= job_.clean_point;
  NoteProgress(last);
  std::erase_if(entries_, [this](const auto& one) { return one.base_offset >= job_.clean_point; });
  if (rewriter_ == nullptr) return Scan();
  ContinueAfter(read_bytes_);
}

void CleaningPass::Scan() {
  if (!HasTransactionalRecords(entries_)) {
    return OnScanned(ScanKeys(entries_, {}, job_.clean_point, &hasher_, &survivors_));
  }
  const raft::Entry& last = entries_.back();
  context_.store.ReadAborted(
      job_.group, entries_.front().base_offset, last.base_offset + last.record_count,
      context_.executor, [this](const Result<std::vector<AbortedTransaction>>& aborted) {
        if (!aborted.ok()) return done_(aborted.error());
        OnScanned(ScanKeys(entries_, *aborted, job_.clean_point, &hasher_, &survivors_));
      });
}

void CleaningPass::OnScanned(const Status& status) {
  if (!status.ok()) return done_(status.error());
  ContinueAfter(read_bytes_);
}

void CleaningPass::Rewrite() {
  const CleanerOptions& options = context_.options;
  while (rewritten_ < entries_.size()) {
    const Status added = rewriter_->Add(entries_[rewritten_++]);
    if (!added.ok()) return done_(added.error());
    if (rewriter_->step_bytes() >= options.step_bytes ||
        rewriter_->step_entries() >= options.step_entries) {
      return WriteStep();
    }
  }
  Continue();
}

void CleaningPass::WriteStep() {
  std::vector<raft::Entry> step = rewriter_->TakeStep();
  const size_t bytes = BytesOf(step);
  job_.rewrite(std::move(step), [this, &executor = context_.executor, bytes](const Status& status) {
    executor.Post([this, bytes, status] {
      if (!status.ok()) return done_(status.error());
      job_.progress->written_bytes += bytes;
      ContinueAfter(bytes);
    });
  });
}

/// By offsets, of which each half of the pass has the same.
void CleaningPass::NoteProgress(const raft::Entry& last) {
  constexpr int32_t kHalf = 500;
  const auto all = static_cast<double>(std::max<int64_t>(job_.clean_point - job_.first_offset, 1));
  const double share = static_cast<double>(last.base_offset - job_.first_offset) / all;
  job_.progress->permille = (rewriter_ == nullptr ? 0 : kHalf) +
                            static_cast<int32_t>(std::clamp(share, 0.0, 1.0) * (kHalf - 1));
}

}  // namespace jangada::storage
