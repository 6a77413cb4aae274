// OffsetFinder: answers questions about a partition's offsets: where the log starts and ends, which
// record belongs to a time, and where a leader's epoch ends. It keeps nothing between calls. On the
// partition's shard.
#pragma once

#include <cstdint>

#include "base/callback.h"
#include "server/partition/partition_core.h"
#include "server/partition/requests.h"

namespace jangada::server {

class OffsetFinder {
 public:
  using Done = Callback<Result<ListedOffset>>;

  explicit OffsetFinder(const PartitionCore& core) : core_(core) {}
  OffsetFinder(const OffsetFinder&) = delete;
  OffsetFinder& operator=(const OffsetFinder&) = delete;

  /// See Partition::ListOffset.
  void ListOffset(int64_t timestamp_ms, Done done);
  /// See Broker::FindEpochEnd.
  void FindEpochEnd(int32_t epoch, Callback<Result<EpochEnd>> done);

 private:
  Done WithEnds(Done done) const;
  ListedOffset Listed(int64_t offset, int64_t timestamp_ms) const;

  void ListMaxTimestamp(Done done);
  void BisectTime(ListedOffset best, int64_t too_late_ms, Done done);
  void ListPeak(Done done);
  void FindGreatest(int64_t offset, Done done);
  void ScanForGreatest(int64_t offset, int64_t end_offset, TimePeak best, Done done);

  void SeekRemote(int64_t offset, int64_t timestamp_ms, Done done);
  void ListByTime(int64_t timestamp_ms, Done done);
  void ScanForTime(int64_t from_offset, int64_t timestamp_ms, Done done);

  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();
};

}  // namespace jangada::server
