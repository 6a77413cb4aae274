#include "server/backup/maintenance/sweeper.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "base/log.h"
#include "server/backup/catalog.h"
#include "server/backup/maintenance/bucket_walk.h"

namespace jangada::server::backup {
namespace {

constexpr int64_t kMinuteMs = 60'000;
constexpr int64_t kLongestSweepPauseMs = 360 * kMinuteMs;
/// After an election or a failure: leaders that change often must sweep too.
constexpr int64_t kFirstSweepPauseMs = 10 * kMinuteMs;

constexpr int64_t kLongestErasurePauseRounds = 60;

PointQuery MomentOf(const BackupState& backup, int64_t until_ms) {
  return {.backup = backup.id,
          .generation = backup.generation,
          .until_ms = until_ms,
          .takes_earliest_positions = true};
}

}  // namespace

Sweeper::Sweeper(const Context& context, ImageWriter& images, ObjectRepair& repair)
    : context_(context),
      images_(images),
      repair_(repair),
      erasure_backoff_(context.bucket.config().interval_ms * 1000 / 2,
                       kLongestErasurePauseRounds * context.bucket.config().interval_ms * 1000) {}

void Sweeper::OnLeaderChanged() {
  problem_.clear();
  last_sweep_.Clear();
  PauseFor(kFirstSweepPauseMs);
}

void Sweeper::AwaitNewTails() {
  sweep_at_us_ = context_.executor.NowUs() + (3 * context_.bucket.config().interval_ms * 1000);
}

void Sweeper::PauseFor(int64_t longest_ms) {
  const int64_t pause_ms = std::min(context_.bucket.config().delete_delay_ms / 4, longest_ms);
  sweep_at_us_ = context_.executor.NowUs() + (pause_ms * 1000);
}

/// The image must be one from after the request: an older one may hold a user who was deleted.
bool Sweeper::IsErasurePending(const BackupState& backup) const {
  return backup.erase_ms > backup.erased_ms && images_.imaged_ms() >= backup.erase_ms;
}

bool Sweeper::MustMakeRoom(const BackupState& backup) const {
  return backup.erase_ms > backup.erased_ms && context_.bucket.is_full();
}

void Sweeper::Poll(const BackupState& backup) {
  if (std::exchange(erase_ms_, backup.erase_ms) != backup.erase_ms) {
    erasure_backoff_.Reset();
    erase_at_us_ = 0;
  }
  const int64_t now_us = context_.executor.NowUs();
  const bool is_due = now_us >= sweep_at_us_;
  const bool tries_erasure =
      (IsErasurePending(backup) || MustMakeRoom(backup)) && now_us >= erase_at_us_;
  if (sweeping_.is_set() || !(is_due || tries_erasure)) return;
  if (!context_.date.IsAgreed(context_.executor)) return;
  if (tries_erasure) erase_at_us_ = now_us + erasure_backoff_.NextUs();
  Steps<Sweep>({backup, is_due})
      .Then(std::bind_front(&Sweeper::FindNewest, this))
      .Then(std::bind_front(&Sweeper::FindOldestKept, this))
      .Then([this](Sweep& sweep, const Next& next) {
        FindLastGeneration(context_, sweep.backup.id, next.Into(sweep.last_generation));
      })
      .Then(std::bind_front(&Sweeper::ConfirmGeneration, this))
      .Then([this](const Sweep& sweep, const Next& next) {
        RepairOwnerObject(context_, sweep.backup.id, sweep.backup.generation, next);
      })
      .Then(std::bind_front(&Sweeper::Walk, this))
      .Then(std::bind_front(&Sweeper::RecordErasure, this))
      .RunAndAnswer([this, hold = sweeping_.Set()](const Result<Sweep>& sweep) {
        if (!sweep.ok() || sweep->has_walked) ScheduleAfter(WithoutValue(sweep));
      });
}

void Sweeper::FindNewest(Sweep& sweep, const Next& next) {
  const PointQuery query = MomentOf(sweep.backup, context_.NowMs());
  LoadPoint(context_, query,
            [this, &sweep, next, query,
             written_ms = images_.written_date_ms()](const Result<PointPtr>& newest) {
              images_.CompareWith(newest, query.until_ms, written_ms);
              next.Into(sweep.newest)(newest);
            });
}

void Sweeper::FindOldestKept(Sweep& sweep, const Next& next) {
  const RestorePoint& newest = *sweep.newest;
  sweep.erases = IsErasurePending(sweep.backup) && newest.reaches_floor &&
                 std::min(newest.floor_ms, newest.erased_ms) >= sweep.backup.erase_ms;
  sweep.makes_room = !sweep.erases && MustMakeRoom(sweep.backup);
  if (sweep.erases || sweep.makes_room) {
    sweep.oldest_kept = sweep.newest;
    return next();
  }
  if (!sweep.is_due) return next.SkipRest();
  const int64_t kept_from_ms = newest.query.until_ms - context_.bucket.config().delete_delay_ms;
  LoadPoint(context_, MomentOf(sweep.backup, kept_from_ms),
            [&sweep, next](const Result<PointPtr>& oldest) {
              // Without that moment's image the sweep only checks, until it keeps a later one.
              oldest.ok() || !IsDamage(oldest.error()) ? next.Into(sweep.oldest_kept)(oldest)
                                                       : next();
            });
}

void Sweeper::ConfirmGeneration(const Sweep& sweep, const Next& next) {
  // The rounds list only owner objects, and a successor may have lost its own.
  if (sweep.last_generation != sweep.backup.generation) {
    context_.bucket.SetOwnership(bucket::Ownership::kUnknown);
    return next.SkipRest();
  }
  context_.AwaitCurrentMetadata([this, &sweep, next](const Status& current) {
    const bool holds =
        current.ok() && context_.bucket.backup()->generation == sweep.backup.generation;
    holds ? next() : next.SkipRest();
  });
}

void Sweeper::Walk(Sweep& sweep, const Next& next) {
  // The generation is younger than delete_delay_ms, or was erased since.
  if (sweep.oldest_kept && !sweep.oldest_kept->reaches_floor) sweep.oldest_kept.reset();
  sweep.has_walked = true;
  const auto progress = std::make_shared<v1::Verification>();
  progress->set_began_ms(context_.NowMs());
  BucketWalk::Run(context_,
                  {.newest = sweep.newest,
                   .oldest_kept = sweep.oldest_kept,
                   .suspects = repair_.suspects(),
                   .deletes_purged = sweep.makes_room && sweep.oldest_kept != nullptr,
                   .deletes_future = true},
                  progress, [this, progress, next](const Status& walked) {
                    progress->set_ended_ms(context_.NowMs());
                    if (!walked.ok()) progress->set_error(walked.error().message);
                    last_sweep_ = *progress;
                    if (walked.ok()) repair_.OnChecked(*progress);
                    next(walked);
                  });
}

void Sweeper::RecordErasure(const Sweep& sweep, const Next& next) {
  if (!sweep.erases) return next();
  log::Info("erased deleted records from the bucket objects={}", last_sweep_.deleted_objects());
  context_.Submit(
      {.kind = BackupChange::Kind::kErased, .state = {.erased_ms = sweep.backup.erase_ms}}, next);
}

void Sweeper::ScheduleAfter(const Status& outcome) {
  problem_ = outcome.ok() ? "" : "the sweep has failed: " + outcome.error().message;
  if (!outcome.ok()) bucket::NoteTrouble({outcome.error().code, problem_});
  PauseFor(outcome.ok() ? kLongestSweepPauseMs : kFirstSweepPauseMs);
}

}  // namespace jangada::server::backup
