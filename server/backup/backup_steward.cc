#include "server/backup/backup_steward.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/log.h"
#include "server/backup/bucket_walk.h"
#include "server/backup/catalog.h"
#include "server/bucket/envelope.h"
#include "server/controller/backup_changes.h"

namespace jangada::server::backup {
namespace {

using Kind = BackupChange::Kind;

constexpr int64_t kMinuteMs = 60'000;
constexpr int64_t kLongestSweepPauseMs = 360 * kMinuteMs;
/// After an election or a failure: leaders that change often must sweep too.
constexpr int64_t kFirstSweepPauseMs = 10 * kMinuteMs;

int64_t SweepPauseUs(const Config::ObjectStorage& config, int64_t longest_ms) {
  return std::min(config.delete_delay_ms / 4, longest_ms) * 1000;
}

}  // namespace

std::optional<int64_t> BackupSteward::imaged_ms() const {
  return leads_ ? std::optional(imaged_ms_) : std::nullopt;
}

void BackupSteward::Work() {
  const bool leads = context_.is_current() && context_.leads_controller();
  if (std::exchange(leads_, leads) != leads) {
    problem_.clear();
    sweep_problem_.clear();
    last_sweep_.Clear();
    image_ = {};
    imaged_version_ = 0;
    imaged_ms_ = 0;
    sweep_at_us_ =
        context_.home.NowUs() + SweepPauseUs(context_.bucket.config(), kFirstSweepPauseMs);
  }
  if (!leads || has_task_) return;
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  if (metadata->backup == nullptr) return Begin(*metadata);
  const BackupState& backup = *metadata->backup;
  if (backup.IsRestoring()) return WatchRestore();
  restored_.clear();
  if (backup.is_read_only || context_.bucket.ownership() != bucket::Ownership::kOwner) return;
  if (imaged_generation_ != backup.generation) return CheckFirstImage(backup);
  WriteImage();
  if (imaged_ms_ > 0) SweepIfDue(backup);
}

void BackupSteward::EndTask(const Status& status) {
  has_task_ = false;
  problem_ = status.ok() ? "" : status.error().message;
}

void BackupSteward::Begin(const ClusterMetadata& metadata) {
  if (!HasRecordTopics(metadata)) return;
  if (metadata.feature_level < kBucketFeatureLevel) {
    problem_ =
        "the backup begins once the upgrade is finalized: `jangada cluster finalize-upgrade`";
    return;
  }
  has_task_ = true;
  const Uuid id = metadata.cluster_id;
  const auto on_claimed = [this, id](const Status& claimed) {
    if (!claimed.ok()) {
      bucket::NoteTrouble(claimed.error());
      return EndTask(claimed);
    }
    log::Info("beginning the backup id={} url={}", id.ToString(), context_.bucket.config().url);
    context_.Submit({.kind = Kind::kBegin, .state = {.id = id}},
                    [this](const Status& begun) { EndTask(begun); });
  };
  context_.store().Probe(bucket::FolderOf(id) + "probe-" + std::to_string(context_.NowMs()),
                         context_.home, [this, id, on_claimed](const Status& probed) {
                           probed.ok() ? ClaimGeneration(context_, id, 0, on_claimed)
                                       : on_claimed(probed);
                         });
}

void BackupSteward::WatchRestore() {
  has_task_ = true;
  ask_nodes_([this](const std::vector<v1::NodeBackup>& nodes) {
    for (const v1::NodeBackup& node : nodes) {
      restored_.insert(node.restored_groups().begin(), node.restored_groups().end());
    }
    const ClusterMetadataPtr metadata = context_.metadata.Get();
    const RestoreState restore = metadata->backup->restore.value_or(RestoreState());
    bool has_offsets = true;
    bool has_records = true;
    for (const GroupId group : metadata->StoredGroups()) {
      if (!restore.Covers(group) || restored_.contains(group.value())) continue;
      const bool is_partition = metadata->FindTopicOfGroup(group)->kind == TopicKind::kRecords;
      (is_partition ? has_records : has_offsets) = false;
    }
    has_offsets = has_offsets || restore.has_offsets;
    const bool is_done = has_offsets && has_records;
    if (!is_done && has_offsets == restore.has_offsets) return EndTask({});
    if (is_done) log::Info("the restore from the bucket is complete");
    context_.Submit({.kind = is_done ? Kind::kRestored : Kind::kOffsetsRestored},
                    [this](const Status& recorded) { EndTask(recorded); });
  });
}

// ---- images ----

/// A restore takes the last generation that has an image. So a new one gets its first image only
/// when it holds all that the one before did.
void BackupSteward::CheckFirstImage(const BackupState& backup) {
  has_task_ = true;
  last_sweep_.Clear();
  image_ = {};
  imaged_version_ = 0;
  imaged_ms_ = 0;
  const auto allow = [this, generation = backup.generation] {
    imaged_generation_ = generation;
    EndTask({});
    Work();
  };
  if (backup.generation == 0) return allow();
  const auto on_nodes = [this, allow](const std::vector<v1::NodeBackup>& nodes) {
    const ClusterMetadataPtr metadata = context_.metadata.Get();
    int64_t missing = 0;
    for (const auto& topic : metadata->StoredTopics()) {
      if (topic->kind == TopicKind::kRecords) missing += std::ssize(topic->partitions);
    }
    for (const v1::NodeBackup& node : nodes) {
      missing -= node.partitions() - node.incomplete_partitions();
    }
    missing <= 0 ? allow() : EndTask({});
  };
  FindNewest(context_, bucket::ImagesFolder(backup.id, backup.generation),
             std::numeric_limits<int64_t>::max(),
             [this, allow, on_nodes](const Result<int64_t>& date_ms) {
               if (!date_ms.ok()) return EndTask(date_ms.error());
               *date_ms > 0 ? allow() : ask_nodes_(on_nodes);
             });
}

/// The date is taken before the barrier, so the image has all that was decided before its date.
void BackupSteward::WriteImage() {
  const std::optional<int64_t> now_ms = context_.date.AgreedNowMs(context_.home);
  if (!now_ms) return;
  if (std::max(image_date_ms_, imaged_ms_) > *now_ms + ClusterClock::kFarMs) {
    // Most clocks were wrong. The sweep waits until every node has written a tail by the new date.
    image_ = {};
    imaged_version_ = 0;
    image_date_ms_ = imaged_ms_ = 0;
    sweep_at_us_ = context_.home.NowUs() + (3 * context_.bucket.config().interval_ms * 1000);
  } else if (context_.metadata.Get()->version == imaged_version_) {
    imaged_ms_ = *now_ms;
    return;
  }
  has_task_ = true;
  const int64_t date_ms = std::max(*now_ms, image_date_ms_ + 1);
  auto on_current = [this, date_ms](const Status& current) {
    const ClusterMetadataPtr metadata = context_.metadata.Get();
    if (!current.ok() || imaged_generation_ != metadata->backup->generation) return EndTask({});
    const Bytes image = bucket::Seal(EncodeImage(*metadata).view());
    const auto on_written = [this, image, date_ms, version = metadata->version](const Status& put) {
      if (put.ok()) {
        image_ = image;
        imaged_version_ = version;
        imaged_ms_ = date_ms;
      } else {
        image_ = {};  // it may be there all the same
        bucket::NoteTrouble(put.error());
      }
      EndTask(put);
    };
    if (image == image_) return on_written({});
    image_date_ms_ = date_ms;
    const bucket::DatedKey name{date_ms, context_.broker.self(), std::ssize(image)};
    const BackupState& backup = *metadata->backup;
    context_.store().Put(
        {.key = name.In(bucket::ImagesFolder(backup.id, backup.generation)), .parts = {image}},
        context_.home, on_written);
  };
  context_.broker.AwaitCurrentMetadata(kBarrierUs, context_.AtHome<Status>(std::move(on_current)));
}

// ---- the sweep ----

void BackupSteward::SweepIfDue(const BackupState& backup) {
  const bool is_due = context_.home.NowUs() >= sweep_at_us_;
  // The image must be one from after the order: it may hold a user who was deleted.
  const bool erases = backup.erase_ms > backup.erased_ms && imaged_ms_ >= backup.erase_ms;
  if (is_sweeping_ || !(is_due || erases) || !context_.date.IsAgreed(context_.home)) return;
  is_sweeping_ = true;
  LoadPoint(context_, {backup.id, backup.generation, context_.NowMs()},
            [this, backup, is_due](const Result<PointPtr>& newest) {
              newest.ok() ? OnNewestPoint(backup, *newest, is_due) : EndSweep(newest.error());
            });
}

void BackupSteward::OnNewestPoint(const BackupState& backup, const PointPtr& newest, bool is_due) {
  // The bucket has lost the last image, or it is damaged.
  if (newest->image_ms < image_date_ms_ && image_date_ms_ <= newest->query.until_ms) {
    image_ = {};
    imaged_version_ = 0;
  }
  if (backup.erase_ms > backup.erased_ms && imaged_ms_ >= backup.erase_ms &&
      newest->reaches_floor && std::min(newest->floor_ms, newest->erased_ms) >= backup.erase_ms) {
    return Sweep(newest, newest, backup.erase_ms);
  }
  if (!is_due) {
    is_sweeping_ = false;
    return;
  }
  const int64_t kept_from_ms = newest->query.until_ms - context_.bucket.config().delete_delay_ms;
  LoadPoint(context_, {backup.id, backup.generation, kept_from_ms},
            [this, newest](const Result<PointPtr>& oldest) {
              if (!oldest.ok() && oldest.error().code != ErrorCode::kNotFound) {
                return EndSweep(oldest.error());
              }
              // Else the generation is younger than that, or was erased since.
              Sweep(newest, oldest.ok() && (*oldest)->reaches_floor ? *oldest : nullptr, 0);
            });
}

void BackupSteward::Sweep(PointPtr newest, PointPtr oldest_kept, int64_t erases_ms) {
  const auto progress = std::make_shared<v1::Verification>();
  progress->set_began_ms(context_.NowMs());
  const auto on_walked = [this, progress, erases_ms](const Status& walked) {
    progress->set_ended_ms(context_.NowMs());
    if (!walked.ok()) progress->set_error(walked.error().message);
    last_sweep_ = *progress;
    if (!walked.ok() || erases_ms == 0) return EndSweep(walked);
    log::Info("erased deleted records from the bucket objects={}", progress->deleted_objects());
    context_.Submit({.kind = Kind::kErased, .state = {.erased_ms = erases_ms}},
                    [this](const Status& recorded) { EndSweep(recorded); });
  };
  auto on_current = [this, progress, on_walked,
                     order = BucketWalk::Order{.newest = std::move(newest),
                                               .oldest_kept = std::move(oldest_kept),
                                               .deletes_future = true}](const Status& current) {
    if (!current.ok() || context_.bucket.backup()->generation != order.newest->query.generation) {
      is_sweeping_ = false;
      return;
    }
    BucketWalk::Run(context_, order, progress, on_walked);
  };
  context_.broker.AwaitCurrentMetadata(kBarrierUs, context_.AtHome<Status>(std::move(on_current)));
}

void BackupSteward::EndSweep(const Status& status) {
  is_sweeping_ = false;
  sweep_problem_ = status.ok() ? "" : "the sweep has failed: " + status.error().message;
  if (!status.ok()) bucket::NoteTrouble({status.error().code, sweep_problem_});
  sweep_at_us_ =
      context_.home.NowUs() + SweepPauseUs(context_.bucket.config(),
                                           status.ok() ? kLongestSweepPauseMs : kFirstSweepPauseMs);
}

}  // namespace jangada::server::backup
