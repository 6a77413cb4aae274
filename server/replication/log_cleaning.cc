#include "server/replication/log_cleaning.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "storage/cleaner/cleaner.h"
#include "storage/entry_cache.h"

namespace jangada::server {
namespace {

constexpr int64_t kAwaitCheckpointUs = 20'000;
constexpr int64_t kFirstCleaningPauseUs = 1'000'000;
constexpr int64_t kLongestCleaningPauseUs = 60'000'000;

}  // namespace

void LogCleaning::Reset(const storage::CleanedMark& mark) {
  Cancel();
  mark_ = mark;
  marking_ = mark.clean_point;
  revision_ += 2 - revision_ % 2;
}

void LogCleaning::Cancel() {
  core_.executor().Cancel(std::exchange(timer_, 0));
  if (progress_ == nullptr) return;
  CountBytes();
  std::exchange(progress_, nullptr)->cancelled.Cancel();
}

/// The copy of another member may hold tombstones that this one had dropped.
void LogCleaning::OnReplacing() {
  Cancel();
  failure_.clear();  // its cause may be what is replaced, and the next pass begins now
  if (mark_.clean_point > 0) mark_.first_expiring = 0;
}

int64_t LogCleaning::promised() const { return std::max(marking_, points().cleaned_everywhere); }

bool LogCleaning::MustWithhold(const raft::Entry& entry) const {
  const int64_t everywhere = points().cleaned_everywhere;
  // Its pass must not wait for a commit that needs the very follower.
  const bool can_clean = applier_.state().applied == applier_.state().machine;
  return mark_.clean_point < everywhere && entry.base_offset < everywhere && can_clean;
}

CleaningReport LogCleaning::report() const {
  return {.cleaned = mark_.clean_point,
          .permille = progress_ == nullptr ? 0 : progress_->permille.load(),
          .failure = failure_};
}

int64_t LogCleaning::pending_us() const {
  return due_since_us_ < 0 ? 0 : std::max<int64_t>(1, core_.executor().NowUs() - due_since_us_);
}

bool LogCleaning::IsDue(const CleanPoints& wanted) const {
  return wanted.clean_point > mark_.clean_point ||
         (mark_.first_expiring >= 0 && wanted.delete_horizon > mark_.first_expiring);
}

void LogCleaning::CleanIfDue() {
  const AppliedState& state = applier_.state();
  if (progress_ != nullptr) {
    progress_->first_index = state.base.meta.last.index + 1;
    return CountBytes();
  }
  const CleanPoints wanted = points();
  if (core_.context().cleaner == nullptr || !IsDue(wanted)) {
    due_since_us_ = -1;
    return failure_.clear();
  }
  if (due_since_us_ < 0) due_since_us_ = core_.executor().NowUs();
  if (timer_ != 0 || core_.repairing() || state.applied != state.machine) return;
  // A checkpoint that is under way was taken earlier, and may not cover the command.
  if (!checkpointer_.MayCheckpoint()) return TryAgainAfter(kAwaitCheckpointUs);
  progress_ = std::make_shared<storage::CleaningProgress>();
  const raft::Index last = state.applied;
  checkpointer_.Take([this, progress = progress_, wanted, last](const Status& durable) {
    if (progress->cancelled.cancelled()) return;
    if (!durable.ok()) return TryAgainAfter(kFirstCleaningPauseUs);
    Submit(wanted, last);
  });
}

void LogCleaning::Submit(const CleanPoints& wanted, raft::Index last_index) {
  const LogBase& base = applier_.state().base;
  progress_->first_index = base.meta.last.index + 1;
  const int64_t dirty = wanted.clean_point - std::max(mark_.clean_point, base.next_offset);
  const int64_t all = std::max<int64_t>(1, wanted.clean_point - base.next_offset);
  Executor& shard = core_.executor();
  auto rewrite = [this, &shard, progress = progress_](std::vector<raft::Entry> entries,
                                                      Callback<Status> done) {
    shard.Post([this, progress, entries = std::move(entries), done = std::move(done)]() mutable {
      if (!progress->cancelled.cancelled()) return WriteStep(std::move(entries), std::move(done));
      done(Error{ErrorCode::kUnavailable, "the pass was cancelled"});
    });
  };
  auto done = [this, &shard, progress = progress_](const Result<storage::CleanedMark>& mark) {
    shard.Post([this, progress, mark] {
      if (!progress->cancelled.cancelled()) OnEnded(mark);
    });
  };
  core_.context().cleaner->Submit(
      {.group = core_.group(),
       .last_index = last_index,
       .first_offset = base.next_offset,
       .clean_point = wanted.clean_point,
       .delete_horizon = wanted.delete_horizon,
       .dirty_ratio = static_cast<double>(std::max<int64_t>(dirty, 0)) / static_cast<double>(all),
       .progress = progress_,
       .rewrite = std::move(rewrite),
       .done = std::move(done)});
}

void LogCleaning::WriteStep(std::vector<raft::Entry> entries, Callback<Status> done) {
  CountBytes();
  revision_ += 1 + revision_ % 2;
  core_.context().cache.Release(core_.group(), entries.back().index);
  auto on_written = [this, alive = core_.session(), revision = revision_,
                     done = std::move(done)](const Status& status) mutable {
    if (!alive.expired() && revision_ == revision) ++revision_;
    if (!alive.expired() && !status.ok() && status.error().code == ErrorCode::kIoError) {
      driver_.OnStoreError(status.error());
    }
    done(status);
  };
  core_.context().store.Persist({.group = core_.group(), .replacements = std::move(entries)},
                                core_.executor(), std::move(on_written));
}

void LogCleaning::OnEnded(Result<storage::CleanedMark> mark) {
  if (!mark.ok()) return OnFailed(mark.error());
  mark->ended_ms = core_.context().DateMs();
  marking_ = mark->clean_point;
  writes_.Push({.cleaned = *mark}, [this, progress = progress_, mark = *mark] {
    if (progress->cancelled.cancelled()) return;
    Cancel();
    mark_ = mark;
    failure_.clear();
    pause_us_ = 0;
    due_since_us_ = -1;
    ++core_.counters().cleaner_passes;
    core_.counters().cleaner_removed_records += static_cast<uint64_t>(mark.removed_records);
    log::Debug("cleaned a log group={} clean_point={} removed_records={} took_ms={}",
               core_.group().value(), mark.clean_point, mark.removed_records, mark.duration_ms);
    driver_.ScheduleTurn();
  });
}

void LogCleaning::OnFailed(const Error& error) {
  ++core_.counters().cleaner_failures;
  if (std::exchange(failure_, error.message) != error.message) {
    log::Warn("cannot compact a log, and will try again group={} reason=\"{}\"",
              core_.group().value(), error.message);
  }
  pause_us_ = std::clamp(2 * pause_us_, kFirstCleaningPauseUs, kLongestCleaningPauseUs);
  TryAgainAfter(pause_us_);
  driver_.ScheduleTurn();
  if (error.code == ErrorCode::kDataCorrupt) driver_.OnStoreError(error);
}

void LogCleaning::CountBytes() {
  core_.counters().cleaner_read_bytes += progress_->read_bytes.exchange(0);
  core_.counters().cleaner_written_bytes += progress_->written_bytes.exchange(0);
}

void LogCleaning::TryAgainAfter(int64_t delay_us) {
  Cancel();
  timer_ = core_.executor().After(delay_us, [this] {
    timer_ = 0;
    driver_.ScheduleTurn();
  });
}

}  // namespace jangada::server
