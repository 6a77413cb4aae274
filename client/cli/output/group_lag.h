// How far a consumer group is behind, summed up from its partitions. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "jangada/group.h"

namespace jangada::client {

/// -1: not known.
struct GroupLag {
  int64_t records = -1;
  int64_t ms = -1;
  int64_t missed_records = -1;
};

/// The records that were deleted before the group read them; -1: not known.
inline int64_t MissedRecords(const GroupPartitionView& partition) {
  if (partition.committed_offset < 0 || !partition.error.empty()) return -1;
  return std::max<int64_t>(partition.log_start_offset - partition.committed_offset, 0);
}

/// The sum over the partitions of which it is known; -1: it is known of none.
inline int64_t MissedRecords(const GroupView& group) {
  int64_t sum = -1;
  for (const GroupPartitionView& partition : group.partitions) {
    const int64_t missed = MissedRecords(partition);
    if (missed >= 0) sum = std::max<int64_t>(sum, 0) + missed;
  }
  return sum;
}

/// Over the partitions in which the group has committed; not known if one of them is not. Nor is
/// a lag of 0 known while records lie in a partition that it reads without having committed.
inline GroupLag LagWhereCommitted(const GroupView& group) {
  GroupLag lag{.missed_records = MissedRecords(group)};
  bool has_uncounted_records = false;
  for (const GroupPartitionView& partition : group.partitions) {
    if (partition.committed_offset < 0) {
      has_uncounted_records =
          has_uncounted_records || !partition.error.empty() ||
          partition.log_end_offset > std::max<int64_t>(partition.log_start_offset, 0);
      continue;
    }
    if (partition.lag_records < 0 || partition.lag_ms < 0) {
      return {.missed_records = lag.missed_records};
    }
    lag.records = std::max<int64_t>(lag.records, 0) + partition.lag_records;
    lag.ms = std::max(lag.ms, partition.lag_ms);
  }
  if (has_uncounted_records && lag.records == 0) return {.missed_records = lag.missed_records};
  return lag;
}

/// Over all its partitions: one that is not known makes the whole unknown.
inline GroupLag LagOfAll(const GroupView& group) {
  GroupLag lag{.records = 0, .ms = 0, .missed_records = MissedRecords(group)};
  for (const GroupPartitionView& one : group.partitions) {
    lag.records = lag.records < 0 || one.lag_records < 0 ? -1 : lag.records + one.lag_records;
    lag.ms = lag.ms < 0 || one.lag_ms < 0 ? -1 : std::max(lag.ms, one.lag_ms);
  }
  return lag;
}

}  // namespace jangada::client
