// LocalTrimmer: the leader's decision that uploaded records of a tiered topic leave the disks, by
// local.retention.ms and local.retention.bytes. Whole chunks go, and each only after the bucket
// has just served its footer. One that it lacks is uploaded again. On the partition's shard.
#pragma once

#include <cstdint>
#include <vector>

#include "base/busy_mark.h"
#include "base/steps.h"
#include "server/partition/bucket/uploader.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

class LocalTrimmer {
 public:
  /// It exists while its replica is the ready leader on a node with a bucket.
  LocalTrimmer(const PartitionCore& core, Uploader& uploader) : core_(core), uploader_(uploader) {}

  /// The bucket has just confirmed that the cluster owns the backup.
  void OnRound();

 private:
  struct Trim {
    std::vector<storage::SparseRow> rows;
    int64_t wanted_offset = 0;    // by the retention
    int64_t verified_offset = 0;  // up to it the bucket has the chunks
    int chunks = 0;               // that were verified
  };

  /// Goes on until it has come to the wanted offset, or to a chunk that it cannot read.
  void VerifyChunks(Trim& trim, const Next& next);

  const PartitionCore& core_;
  Uploader& uploader_;
  const Lifetime lifetime_;
  BusyMark trimming_;
};

}  // namespace jangada::server
