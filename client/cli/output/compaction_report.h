// How far the compaction of a topic is: as a table, and as what `topic compact --wait` waits for.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/cluster.h"

namespace jangada::client {

/// A row for each compacted partition, after an empty line; nothing if there is none.
std::string CompactionTable(const std::vector<PartitionStateView>& partitions, bool color);

struct CompactionProgress {
  /// Partitions in which every member that answers has cleaned as far as it was asked to.
  int64_t partitions_done = 0;
  int32_t permille = 0;           // of all, weighted by their sizes
  std::set<int32_t> absent = {};  // members that have yet to clean, and do not answer
  std::optional<TopicPartition> leaderless = {};  // the first of them
};

/// `clean_points`: by partition, as Client::CompactTopic returned them. kFailedPrecondition: a pass
/// has failed, or the topic is no longer compacted.
Result<CompactionProgress> ProgressTowards(const std::map<int32_t, int64_t>& clean_points,
                                           const std::vector<PartitionStateView>& partitions);

}  // namespace jangada::client
