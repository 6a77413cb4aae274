// BackupSteward: what the controller's leader does for the backup. It begins it, ends a restore,
// writes the images, and sweeps. All that it must know is in the metadata and in the bucket, so a
// new leader just goes on.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jangada/v1/backup.pb.h"
#include "server/backup/point_loader.h"

namespace jangada::server::backup {

class BackupSteward {
 public:
  using AskNodes = std::function<void(Callback<std::vector<v1::NodeBackup>>)>;

  BackupSteward(const Context& context, AskNodes ask_nodes)
      : context_(context), ask_nodes_(std::move(ask_nodes)) {}

  /// On every node, now and then.
  void Work();

  /// Up to this date the bucket has the metadata; 0: it has no image yet. nullopt: this node does
  /// not write the images.
  std::optional<int64_t> imaged_ms() const;
  const std::string& problem() const { return problem_.empty() ? sweep_problem_ : problem_; }
  const v1::Verification& last_sweep() const { return last_sweep_; }

 private:
  void Begin(const ClusterMetadata& metadata);
  void WatchRestore();
  void CheckFirstImage(const BackupState& backup);
  void WriteImage();
  void EndTask(const Status& status);

  void SweepIfDue(const BackupState& backup);
  void OnNewestPoint(const BackupState& backup, const PointPtr& newest, bool is_due);
  void Sweep(PointPtr newest, PointPtr oldest_kept, int64_t erases_ms);
  void EndSweep(const Status& status);

  const Context& context_;
  const AskNodes ask_nodes_;

  bool leads_ = false;
  bool has_task_ = false;
  std::string problem_;
  std::set<uint64_t> restored_;

  std::optional<uint32_t> imaged_generation_;  // it has an image, or may get one
  Bytes image_;                                // the last that this leader wrote
  uint64_t imaged_version_ = 0;
  int64_t imaged_ms_ = 0;
  int64_t image_date_ms_ = 0;

  bool is_sweeping_ = false;
  int64_t sweep_at_us_ = 0;
  std::string sweep_problem_;
  v1::Verification last_sweep_;
};

}  // namespace jangada::server::backup
