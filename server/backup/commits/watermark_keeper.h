// WatermarkKeeper: advances the watermark of commits. Each round it asks all nodes what their tails
// have brought into the bucket, applies the rules of a restore, and tells the nodes which commits
// are whole. It sends no request to the bucket. On the controller's leader; the logs keep the
// watermark, so a new leader just goes on.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "base/busy_mark.h"
#include "base/steps.h"
#include "jangada/v1/backup_calls.pb.h"
#include "server/backup/commits/commit_messages.h"
#include "server/backup/context.h"
#include "server/backup/image_writer.h"

namespace jangada::server::backup {

inline constexpr const char* kCommitsMethod = "backup.commits";
inline constexpr const char* kWatermarkMethod = "backup.watermark";

/// What the reports prove, as a request to the nodes. `image`: the metadata of the bucket's newest
/// image, which has the date `image_ms`. Pure.
v1::bucket::WatermarkRequest WatermarkOf(const std::vector<v1::bucket::CommitReport>& reports,
                                         const ClusterMetadata& image, int64_t image_ms);

class WatermarkKeeper {
 public:
  WatermarkKeeper(const Context& context, const ImageWriter& images)
      : context_(context), images_(images) {}

  /// Does nothing while the last round is under way, or the cluster has no transactions.
  void Poll();
  void OnLeaderChanged();

 private:
  /// These commits were pending at that time.
  struct Sighting {
    int64_t seen_us = 0;
    CommitWatermark forced;
  };

  void Judge(v1::bucket::WatermarkRequest& request, const Next& next);
  void Publish(v1::bucket::WatermarkRequest& request, const Next& next);
  /// Forces the watermark past commits that are pending for too long, and warns before that.
  void LimitAge(const HighestStamps& pending);

  const Context& context_;
  const ImageWriter& images_;

  BusyMark round_;
  CommitWatermark watermark_;
  /// The oldest first; by the monotonic clock, which is never wrong.
  std::deque<Sighting> sightings_;
};

}  // namespace jangada::server::backup
