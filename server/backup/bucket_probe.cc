#include "server/backup/bucket_probe.h"

#include <memory>
#include <utility>

#include "base/troubles.h"
#include "server/bucket/keys.h"

namespace jangada::server::backup {
namespace {

/// A minute, by default.
constexpr int64_t kRoundsBetweenProbes = 12;

constexpr troubles::Trouble kUnfit{.kind = "bucket_unfit",
                                   .severity = troubles::Severity::kWarning,
                                   .what = "a bucket that fails its probe",
                                   .impact = "a restore from it would be refused",
                                   .next = "run `jangada bucket verify`"};

}  // namespace

std::optional<Uuid> BucketProbe::OwnedBackup() const {
  const std::shared_ptr<const BackupState> backup = context_.bucket.backup();
  const bool owns = backup != nullptr && !backup->is_read_only &&
                    context_.bucket.ownership() == bucket::Ownership::kOwner;
  return owns ? std::optional(backup->id) : std::nullopt;
}

void BucketProbe::Poll() {
  const std::string failure = Failure();
  failure.empty() ? troubles::End(kUnfit) : troubles::Note(kUnfit, failure);
  if (has_passed_ || !waiting_.empty() || context_.executor.NowUs() < repeat_at_us_) return;
  if (const std::optional<Uuid> backup = OwnedBackup()) Run(*backup, [](const Status&) {});
}

void BucketProbe::Run(const Uuid& backup, Callback<Status> done) {
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  // The key is this node's own, and its next probe removes what a crash has left there.
  context_.store().Probe(bucket::FolderOf(backup) + "probe-" +
                             context_.metadata.Get()->cluster_id.ToString() + "-" +
                             std::to_string(context_.broker.self().value()),
                         context_.executor, [this](const Status& outcome) { OnProbed(outcome); });
}

void BucketProbe::OnProbed(const Status& outcome) {
  // A bucket that is away or full says nothing of its features, and the uploads report it.
  const bool is_verdict = outcome.ok() || (outcome.error().code != ErrorCode::kUnavailable &&
                                           outcome.error().code != ErrorCode::kDiskFull);
  if (is_verdict) {
    has_passed_ = outcome.ok();
    failure_ = outcome.ok() ? "" : outcome.error().message;
  }
  repeat_at_us_ = context_.executor.NowUs() +
                  (kRoundsBetweenProbes * context_.bucket.config().interval_ms * 1000);
  for (Callback<Status>& done : std::exchange(waiting_, {})) done(outcome);
}

}  // namespace jangada::server::backup
