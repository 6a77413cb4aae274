// ReplayTails: one pass over the tails of a restore point for some partitions, the oldest tail
// first. It reads the directories of the tails that these partitions span, and then only the ranges
// that hold their records. Each partition leaves the pass as soon as its last tail is replayed.
// It holds one tail's records and what two Prefetchers read ahead. On the controller's executor.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/backup/point/point_loader.h"

namespace jangada::server::backup {

/// Groups have the ids of the cluster that wrote the tails.
struct ReplayTarget {
  /// Appends a partition's batches from one tail. After an error the partition gets no more.
  std::function<void(GroupId, std::vector<raft::Entry>, Callback<Status>)> append;
  /// Once for each partition. Records that are missing or damaged are no error, because only the
  /// partition's log shows whether they were needed. `damaged_tail`: the key of the first tail
  /// whose records of this partition were damaged; empty: none.
  std::function<void(GroupId, const Status&, const std::string& damaged_tail)> on_ended;
};

/// `done`: after the last `on_ended`. REQUIRES: each partition has records in tails.
void ReplayTails(const Context& context, PointPtr point, const std::vector<GroupId>& partitions,
                 ReplayTarget target, Callback<> done);

}  // namespace jangada::server::backup
