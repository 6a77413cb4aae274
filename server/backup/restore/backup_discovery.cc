#include "server/backup/restore/backup_discovery.h"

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

}  // namespace

BackupDiscovery::BackupDiscovery(const Context& context) : context_(context) {
  context_.broker.SetAwaitsRestore(true);
}

void BackupDiscovery::Poll() {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  const bool is_empty = metadata->backup == nullptr && !HasRecordTopics(*metadata);
  // A bucket that cannot be asked must not keep a new cluster from serving.
  context_.broker.SetAwaitsRestore(is_empty && has_found_.value_or(!has_asked_));
  if (is_empty && has_found_.value_or(false)) troubles::Note(kAwaited);
  if (!is_empty) troubles::End(kAwaited);
  if (metadata->backup != nullptr) return problem_.clear();
  if (has_found_ || listing_.is_set()) return;
  ListBackups(context_, [this, hold = listing_.Set()](const Result<std::vector<Uuid>>& backups) {
    has_asked_ = true;
    problem_ = backups.ok() ? "" : backups.error().message;
    if (backups.ok()) {
      has_found_ = !backups->empty();
      return Poll();
    }
    context_.broker.SetAwaitsRestore(false);
    bucket::NoteTrouble(backups.error());
  });
}

}  // namespace jangada::server::backup
