#include "server/backup/backup_coordinator.h"

#include <limits>
#include <utility>

#include "base/log.h"
#include "base/steps.h"
#include "server/backup/catalog.h"
#include "server/controller/backup_changes.h"

namespace jangada::server::backup {
namespace {

using Kind = BackupChange::Kind;

bool AreAllPartitionsComplete(const ClusterMetadata& metadata,
                              const std::vector<v1::NodeBackup>& nodes) {
  int64_t missing = 0;
  for (const auto& topic : metadata.StoredTopics()) {
    if (topic->kind == TopicKind::kRecords) missing += std::ssize(topic->partitions);
  }
  for (const v1::NodeBackup& node : nodes) {
    missing -= node.partitions() - node.incomplete_partitions();
  }
  return missing <= 0;
}

}  // namespace

std::optional<int64_t> BackupCoordinator::imaged_ms() const {
  return leads_ ? std::optional(images_.imaged_ms()) : std::nullopt;
}

void BackupCoordinator::Poll() {
  const bool leads = context_.is_current() && context_.leads_controller();
  if (std::exchange(leads_, leads) != leads) {
    problem_.clear();
    images_.Reset();
    sweeper_.OnLeaderChanged();
    watermark_.OnLeaderChanged();
  }
  if (leads) watermark_.Poll();
  if (!leads || task_.is_set()) return;
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  if (metadata->backup == nullptr) return BeginBackup(*metadata);
  const BackupState& backup = *metadata->backup;
  if (backup.IsRestoring()) return WatchRestore();
  restored_groups_.clear();
  if (backup.is_read_only || context_.bucket.ownership() != bucket::Ownership::kOwner) return;
  if (imaged_generation_ != backup.generation) return CheckFirstImage(backup);
  if (const std::optional<int64_t> now_ms = context_.date.AgreedNowMs(context_.executor)) {
    if (images_.ForgetFutureDates(*now_ms)) sweeper_.AwaitNewTails();
    if (images_.IsDue(*now_ms)) images_.Write(backup.generation, *now_ms, BeginTask());
  }
  if (images_.imaged_ms() > 0 || context_.bucket.is_full()) sweeper_.Poll(backup);
}

Callback<Status> BackupCoordinator::BeginTask() {
  return [this, hold = task_.Set()](const Status& status) {
    hold.Release();
    problem_ = status.ok() ? "" : status.error().message;
  };
}

void BackupCoordinator::BeginBackup(const ClusterMetadata& metadata) {
  if (!HasRecordTopics(metadata)) return;
  const Uuid id = metadata.cluster_id;
  Steps()
      .Then([this, id](const Next& next) { probe_.Run(id, bucket::NotingTrouble<void>(next)); })
      .Then([this, id](const Next& next) {
        ClaimGeneration(context_, id, 0, Exclusion::kByStore, bucket::NotingTrouble<void>(next));
      })
      .Then([this, id](const Next& next) {
        log::Info("beginning the backup id={} url={}", id.ToString(), context_.bucket.config().url);
        context_.Submit({.kind = Kind::kBegin, .state = {.id = id}}, next);
      })
      .Run(BeginTask());
}

void BackupCoordinator::WatchRestore() {
  ask_nodes_([this, done = BeginTask()](const std::vector<v1::NodeBackup>& nodes) mutable {
    for (const v1::NodeBackup& node : nodes) {
      restored_groups_.insert(node.restored_groups().begin(), node.restored_groups().end());
    }
    const ClusterMetadataPtr metadata = context_.metadata.Get();
    const RestoreState restore = metadata->backup->restore.value_or(RestoreState());
    bool has_offsets = true;
    bool has_records = true;
    for (const GroupId group : metadata->StoredGroups()) {
      if (!restore.Covers(group) || restored_groups_.contains(group.value())) continue;
      const bool is_partition = metadata->FindTopicOfGroup(group)->kind == TopicKind::kRecords;
      (is_partition ? has_records : has_offsets) = false;
    }
    has_offsets = has_offsets || restore.has_offsets;
    const bool is_done = has_offsets && has_records;
    if (!is_done && has_offsets == restore.has_offsets) return done({});
    if (is_done) log::Info("the restore from the bucket is complete");
    context_.Submit({.kind = is_done ? Kind::kRestored : Kind::kOffsetsRestored}, std::move(done));
  });
}

/// A restore takes the last generation that has an image. So a new one gets its first image only
/// when it holds all that the one before did.
void BackupCoordinator::CheckFirstImage(const BackupState& backup) {
  images_.Reset();
  sweeper_.ForgetLastSweep();
  struct Found {
    int64_t image_ms = 0;
    bool may_write = true;
  };
  Steps<Found>()
      .Then([this, backup](Found& found, const Next& next) {
        if (backup.generation == 0) return next.SkipRest();
        FindNewest(context_, bucket::ImagesFolder(backup.id, backup.generation),
                   std::numeric_limits<int64_t>::max(), next.Into(found.image_ms));
      })
      .Then([this](Found& found, const Next& next) {
        if (found.image_ms > 0) return next();
        ask_nodes_([this, &found, next](const std::vector<v1::NodeBackup>& nodes) {
          found.may_write = AreAllPartitionsComplete(*context_.metadata.Get(), nodes);
          next();
        });
      })
      .RunAndAnswer([this, generation = backup.generation,
                     done = BeginTask()](const Result<Found>& found) mutable {
        done(WithoutValue(found));
        if (!found.ok() || !found->may_write) return;
        imaged_generation_ = generation;
        Poll();
      });
}

}  // namespace jangada::server::backup
