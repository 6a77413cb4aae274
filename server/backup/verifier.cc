#include "server/backup/verifier.h"

#include <algorithm>

#include "server/backup/bucket_walk.h"
#include "server/backup/catalog.h"

namespace jangada::server::backup {

const v1::Verification& Verifier::Verify(const v1::VerifyBackupRequest& request) {
  const bool is_running = progress_->began_ms() > 0 && progress_->ended_ms() == 0;
  if (!request.start() || is_running) return *progress_;
  progress_->Clear();
  progress_->set_began_ms(context_.NowMs());
  const std::shared_ptr<const BackupState> own = context_.bucket.backup();
  ChooseBackup(context_, own ? own->id.ToString() : "",
               [this, reads = !request.quick()](const Result<Uuid>& backup) {
                 if (!backup.ok()) return End(backup.error());
                 FindLastGeneration(context_, *backup,
                                    [this, reads, id = *backup](const Result<uint32_t>& last) {
                                      last.ok() ? Check(id, *last, reads) : End(last.error());
                                    });
               });
  return *progress_;
}

void Verifier::Check(const Uuid& backup, uint32_t last_generation, bool reads_records) {
  const int64_t until_ms = context_.NowMs() + ClusterClock::kFarMs;
  const auto on_point = [this, reads_records](const Result<PointPtr>& point) {
    if (!point.ok()) return End(point.error());
    BucketWalk::Run(
        context_,
        {.newest = *point, .reads_records = reads_records, .fault = FindLostImage(**point)},
        progress_, [this](const Status& walked) { End(walked); });
  };
  FindRestorable(context_, backup, last_generation, until_ms,
                 [=, this](const Result<uint32_t>& generation) {
                   if (!generation.ok()) return End(generation.error());
                   LoadPoint(context_, {backup, *generation, until_ms}, on_point);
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

void Verifier::End(const Status& status) {
  progress_->set_ended_ms(context_.NowMs());
  if (!status.ok()) progress_->set_error(status.error().message);
}

}  // namespace jangada::server::backup
