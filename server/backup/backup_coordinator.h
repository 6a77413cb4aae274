// BackupCoordinator: what the controller's leader does for the backup. It begins the backup and
// ends a restore, and it drives the writer of images, the watermark and the sweeper. All that it
// must know is in the logs and in the bucket, so a new leader just goes on.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/busy_mark.h"
#include "jangada/v1/backup.pb.h"
#include "server/backup/bucket_probe.h"
#include "server/backup/commits/watermark_keeper.h"
#include "server/backup/image_writer.h"
#include "server/backup/maintenance/sweeper.h"

namespace jangada::server::backup {

class BackupCoordinator {
 public:
  using AskNodes = std::function<void(Callback<std::vector<v1::NodeBackup>>)>;

  BackupCoordinator(const Context& context, AskNodes ask_nodes, ObjectRepair& repair,
                    BucketProbe& probe)
      : context_(context),
        ask_nodes_(std::move(ask_nodes)),
        probe_(probe),
        sweeper_(context, images_, repair) {}

  /// On every node, now and then.
  void Poll();
  /// A copy of an image is missing or damaged.
  void WriteImageAgain() { images_.Reset(); }

  /// Up to this date the bucket has the metadata; 0: it has no image yet. nullopt: this node does
  /// not write the images.
  std::optional<int64_t> imaged_ms() const;
  const std::string& problem() const { return problem_.empty() ? sweeper_.problem() : problem_; }
  const v1::Verification& last_sweep() const { return sweeper_.last_sweep(); }

 private:
  /// The coordinator has one task at a time. The task ends with this completion.
  Callback<Status> BeginTask();
  void BeginBackup(const ClusterMetadata& metadata);
  void WatchRestore();
  void CheckFirstImage(const BackupState& backup);

  const Context& context_;
  const AskNodes ask_nodes_;
  BucketProbe& probe_;
  ImageWriter images_{context_};
  WatermarkKeeper watermark_{context_, images_};
  Sweeper sweeper_;

  bool leads_ = false;
  BusyMark task_;
  std::string problem_;
  std::set<uint64_t> restored_groups_;
  std::optional<uint32_t> imaged_generation_;  // it has an image, or may get one
};

}  // namespace jangada::server::backup
