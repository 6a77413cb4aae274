#include "server/backup/verifier.h"

#include <algorithm>
#include <memory>

#include "base/steps.h"
#include "server/backup/bucket_walk.h"
#include "server/backup/catalog.h"

namespace jangada::server::backup {

const v1::Verification& Verifier::Verify(const v1::VerifyBackupRequest& request) {
  const bool is_running = progress_->began_ms() > 0 && progress_->ended_ms() == 0;
  if (request.start() && !is_running) Start(!request.quick());
  return *progress_;
}

void Verifier::Start(bool reads_records) {
  progress_->Clear();
  progress_->set_began_ms(context_.NowMs());
  struct Found {
    PointQuery query;
    PointPtr point;
  };
  Steps<Found>()
      .Then([this](Found& found, const Next& next) {
        const std::shared_ptr<const BackupState> own = context_.bucket.backup();
        ChooseBackup(context_, own ? own->id.ToString() : "", next.Into(found.query.backup));
      })
      .Then([this](Found& found, const Next& next) {
        FindLastGeneration(context_, found.query.backup, next.Into(found.query.generation));
      })
      .Then([this](Found& found, const Next& next) {
        found.query.until_ms = context_.NowMs() + ClusterClock::kFarMs;
        LoadLatestPoint(context_, found.query, next.Into(found.point));
      })
      .Then([this, reads_records](const Found& found, const Next& next) {
        BucketWalk::Run(context_,
                        {.newest = found.point,
                         .reads_records = reads_records,
                         .fault = FindLostImage(*found.point)},
                        progress_, next);
      })
      .Run([this](const Status& status) {
        progress_->set_ended_ms(context_.NowMs());
        if (!status.ok()) progress_->set_error(status.error().message);
      });
}

/// An image follows a new topic within a round, unless uploads fail.
std::optional<RestorePoint::Fault> Verifier::FindLostImage(const RestorePoint& point) const {
  constexpr int64_t kLeastPatienceMs = 20'000;
  const int64_t patience_ms = std::max(kLeastPatienceMs, 4 * context_.bucket.config().interval_ms);
  if (point.unlisted_groups.empty() || point.newest_ms - point.unlisted_since_ms < patience_ms) {
    return std::nullopt;
  }
  return RestorePoint::Fault{bucket::ImagesFolder(point.query.backup, point.query.generation),
                             "lacks the image with the newest topics"};
}

}  // namespace jangada::server::backup
