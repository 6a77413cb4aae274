#include "server/backup/maintenance/verifier.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/steps.h"
#include "server/backup/catalog.h"

namespace jangada::server::backup {
namespace {

/// An image follows a new topic within a round, unless uploads fail.
std::optional<RestorePoint::Fault> FindLostImage(const RestorePoint& point, int64_t interval_ms) {
  constexpr int64_t kLeastPatienceMs = 20'000;
  const int64_t patience_ms = std::max(kLeastPatienceMs, 4 * interval_ms);
  if (point.unlisted_groups.empty() || point.newest_ms - point.unlisted_since_ms < patience_ms) {
    return std::nullopt;
  }
  return RestorePoint::Fault{bucket::ImagesFolder(point.query.backup, point.query.generation),
                             "lacks the image with the newest topics"};
}

void AddLackOfImages(const PointQuery& query, v1::Verification* progress) {
  progress->set_fault_count(1);
  v1::Verification::Fault* fault = progress->add_faults();
  fault->set_key(bucket::ImagesFolder(query.backup, query.generation));
  fault->set_what("has no sound image, so nothing can be restored");
}

}  // namespace

void CheckNewestMoment(const Context& context, BucketWalk::Options options,
                       const std::shared_ptr<v1::Verification>& progress, Callback<Status> done) {
  struct Found {
    BucketWalk::Options options;
    PointQuery query = {};
  };
  Steps<Found>({std::move(options)})
      .Then([&context](Found& found, const Next& next) {
        const std::shared_ptr<const BackupState> own = context.bucket.backup();
        ChooseBackup(context, own ? own->id.ToString() : "", next.Into(found.query.backup));
      })
      .Then([&context](Found& found, const Next& next) {
        FindLastGeneration(context, found.query.backup, next.Into(found.query.generation));
      })
      .Then([&context, progress](Found& found, const Next& next) {
        found.query.until_ms = context.NowMs() + ClusterClock::kFarMs;
        LoadLatestPoint(context, found.query,
                        [&found, progress, next](const Result<PointPtr>& point) {
                          if (point.ok() || !IsDamage(point.error()))
                            return next.Into(found.options.newest)(point);
                          AddLackOfImages(found.query, progress.get());
                          next.SkipRest();
                        });
      })
      .Then([&context, progress](Found& found, const Next& next) {
        found.options.follows_backup = true;
        found.options.fault =
            FindLostImage(*found.options.newest, context.bucket.config().interval_ms);
        BucketWalk::Run(context, std::move(found.options), progress, next);
      })
      .Run(std::move(done));
}

const v1::Verification& Verifier::Verify(const v1::VerifyBackupRequest& request) {
  const bool is_running = progress_->began_ms() > 0 && progress_->ended_ms() == 0;
  if (request.start() && !is_running) Start(!request.quick());
  return *progress_;
}

void Verifier::Start(bool reads_records) {
  progress_->Clear();
  progress_->set_began_ms(context_.NowMs());
  Steps()
      .Then([this, reads_records](const Next& next) {
        CheckNewestMoment(context_,
                          {.reads_records = reads_records, .suspects = repair_.suspects()},
                          progress_, next);
      })
      .Then([this](const Next& next) {
        if (context_.bucket.backup() != nullptr) repair_.OnChecked(*progress_);
        ProbeIfOwner(next);
      })
      .Run([this](const Status& status) {
        progress_->set_ended_ms(context_.NowMs());
        if (!status.ok()) progress_->set_error(status.error().message);
      });
}

void Verifier::ProbeIfOwner(const Next& next) {
  const std::optional<Uuid> backup = probe_.OwnedBackup();
  if (!backup) return next();
  probe_.Run(*backup, [this, next](const Status& probed) {
    if (!probed.ok() && probed.error().code == ErrorCode::kUnavailable) return next(probed);
    progress_->set_probed(true);
    if (!probed.ok()) progress_->set_probe_failure(probed.error().message);
    next();
  });
}

}  // namespace jangada::server::backup
