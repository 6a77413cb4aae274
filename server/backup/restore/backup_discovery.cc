#include "server/backup/restore/backup_discovery.h"

#include <utility>
#include <vector>

#include "base/troubles.h"
#include "server/backup/catalog.h"
#include "server/controller/backup_changes.h"

namespace jangada::server::backup {
namespace {

constexpr troubles::Trouble kAwaited{
    .kind = "restore_awaited",
    .severity = troubles::Severity::kNotice,
    .what = "held back the automatic creation of topics",
    .impact = "it found another cluster's backup in its bucket while it had no topics",
    .next = "if it still has none, run `jangada cluster restore`, or create one"};
constexpr troubles::Trouble kUnlisted{
    .kind = "bucket_unlisted",
    .severity = troubles::Severity::kWarning,
    .what = "put off the automatic creation of topics",
    .impact =
        "it cannot list its bucket, and a topic would block the restore of a backup there, so it "
        "waits up to five minutes",
    .next = "see `jangada bucket status`, or create a topic if there is nothing to restore"};

/// Credentials may come late, but a bucket that cannot be asked must not keep a new cluster from
/// serving for long.
constexpr int64_t kListingPatienceUs = 300'000'000;

}  // namespace

BackupDiscovery::BackupDiscovery(const Context& context) : context_(context) {
  context_.broker.SetAwaitsRestore(true);
}

void BackupDiscovery::Poll() {
  Publish();
  if (context_.metadata.Get()->backup != nullptr) return problem_.clear();
  if (has_found_ || listing_.is_set()) return;
  ListBackups(context_, [this, hold = listing_.Set()](const Result<std::vector<Uuid>>& backups) {
    problem_ = backups.ok() ? "" : backups.error().message;
    if (backups.ok()) has_found_ = !backups->empty();
    if (!backups.ok()) bucket::NoteTrouble(backups.error());
    if (!std::exchange(has_asked_, true) && !backups.ok()) {
      patience_.Start(kListingPatienceUs, [this] {
        is_patient_ = false;
        Publish();
      });
    }
    Publish();
  });
}

void BackupDiscovery::Publish() {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  const bool is_empty = metadata->backup == nullptr && !HasRecordTopics(*metadata);
  const bool awaits_listing = is_empty && !has_found_.has_value() && is_patient_;
  // In this order, so that no other thread finds both unset when a listing shows a backup.
  context_.broker.SetAwaitsRestore(is_empty && has_found_.value_or(!has_asked_));
  context_.broker.SetAwaitsListing(awaits_listing);
  const bool has_backup = is_empty && has_found_.value_or(false);
  const bool has_failed = awaits_listing && has_asked_;
  has_backup ? troubles::Note(kAwaited) : troubles::End(kAwaited);
  has_failed ? troubles::Note(kUnlisted) : troubles::End(kUnlisted);
}

}  // namespace jangada::server::backup
