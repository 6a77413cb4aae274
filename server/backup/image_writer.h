// ImageWriter: writes an image of the cluster's metadata to the bucket when that has changed. No
// restore works without one, and it may stay the only one for years, so it has two copies. On the
// controller's leader.
#pragma once

#include <cstdint>

#include "server/backup/point/point_loader.h"

namespace jangada::server::backup {

class ImageWriter {
 public:
  explicit ImageWriter(const Context& context) : context_(context) {}

  /// For a new leader or a new generation: nothing is known to be in the bucket.
  void Reset();
  /// Whether its dates lay in the future, because most clocks were wrong. Then an image is due.
  bool ForgetFutureDates(int64_t now_ms);
  /// Writes the image again if a copy of it is missing or damaged. `newest`: the point up to
  /// `until_ms`, which was read while written_date_ms() was `written_ms`.
  void CompareWith(const Result<PointPtr>& newest, int64_t until_ms, int64_t written_ms);
  /// The date in the keys of the last image that is whole; 0: there is none.
  int64_t written_date_ms() const { return written_date_ms_; }

  /// False: the metadata has not changed, so the last image counts up to `now_ms`.
  bool IsDue(int64_t now_ms);
  /// Writes nothing if the backup has left that generation. One call at a time.
  void Write(uint32_t generation, int64_t now_ms, Callback<Status> done);

  /// Up to this date the bucket has the metadata; 0: it has no image yet.
  int64_t imaged_ms() const { return imaged_ms_; }
  /// What the last image that is whole was made from; nullptr: there is none.
  const ClusterMetadataPtr& imaged_metadata() const { return imaged_metadata_; }

 private:
  void Put(const ClusterMetadataPtr& metadata, int64_t date_ms, Callback<Status> done);

  const Context& context_;
  Bytes image_;  // the last that this leader wrote
  ClusterMetadataPtr imaged_metadata_;
  int64_t imaged_ms_ = 0;
  int64_t written_date_ms_ = 0;
  int64_t key_date_ms_ = 0;  // of the last image that it tried to write
};

}  // namespace jangada::server::backup
