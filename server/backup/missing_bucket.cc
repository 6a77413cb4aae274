#include "server/backup/missing_bucket.h"

#include "base/troubles.h"
#include "server/cluster/backup_state.h"

namespace jangada::server::backup {
namespace {

constexpr troubles::Trouble kBackupEnded{
    .kind = "backup_ended",
    .severity = troubles::Severity::kWarning,
    .what = "no object_storage.url",
    .impact = "the cluster has had a backup, and a node without a bucket uploads nothing to it",
    .next = "set the option again, or set it to `disabled` if the backup is meant to end"};

/// Status forgets a trouble that is not noted again, and the alert needs a counter that rises.
constexpr int64_t kWarnAgainUs = troubles::kRememberedUs / 6;

}  // namespace

void MissingBucket::Check(const ClusterMetadata& metadata) {
  // A cluster that only reads a backup, such as a rehearsal, has never uploaded.
  metadata.backup != nullptr && !metadata.backup->is_read_only ? Warn() : Stop();
}

void MissingBucket::Stop() {
  timer_.Cancel();
  troubles::End(kBackupEnded);
}

void MissingBucket::Warn() {
  troubles::Note(kBackupEnded);
  timer_.Start(kWarnAgainUs, [this] { Warn(); });
}

}  // namespace jangada::server::backup
