// LostObjects: single objects that the bucket loses or damages. It takes only those of which the
// cluster or the bucket has another copy. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "server/backup/point/restore_point.h"
#include "tests/sim/bucket/sim_bucket.h"

namespace jangada::sim {

class LostObjects {
 public:
  LostObjects(SimBucket& bucket, Reached& reached, Random random)
      : objects_(bucket.objects()), reached_(reached), random_(random) {}

  /// The disks hold its records, and no leader has looked for it yet.
  void LoseChunk(const std::string& key);
  /// One that a later tail of its node names.
  void LoseTail(const Uuid& backup, uint32_t generation);
  /// The owner object, or one of the two copies of the newest image. A restore needs neither.
  void LoseSpareObject(const Uuid& backup, uint32_t generation);

  /// Whether it has ever been lost or damaged.
  bool Has(const std::string& key) const { return originals_.contains(key); }
  /// What it held before.
  const Bytes& OriginalOf(const std::string& key) const { return originals_.at(key); }
  /// Whether the point may need a tail that is lost.
  bool HasTailOf(const server::backup::RestorePoint& point) const;
  /// Empty: the owner object is sound.
  std::string WhyOwnerIsLost(const Uuid& backup, uint32_t generation) const;

 private:
  /// Removes it, or changes one bit of its first bytes.
  void Spoil(const std::string& key, size_t first_bytes, Rare counted);

  Objects& objects_;
  Reached& reached_;
  Random random_;
  Objects originals_;
};

}  // namespace jangada::sim
