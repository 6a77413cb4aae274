// RecordRepair: the backup as the last donor. When no replica has a sound copy of a batch, each
// replica's node looks for it in the chunks and tails. Only the owner's backup is of the same log:
// a cluster that was restored from folders may have given a term and an offset to other records.
#pragma once

#include <cstdint>
#include <vector>

#include "base/backoff.h"
#include "base/busy_mark.h"
#include "base/steps.h"
#include "server/backup/point/point_loader.h"

namespace jangada::server::backup {

class RecordRepair {
 public:
  explicit RecordRepair(const Context& context);

  /// In each round. It sends no request while no batch is lost.
  void Poll();

 private:
  struct Search {
    GroupId group;
    PointPtr point = {};
    int64_t offset = 0;  // the lost batches before it were looked for
  };
  /// Batches from the bucket, and the offset below which compaction has cleaned them.
  struct Copies {
    std::vector<raft::Entry> batches;
    int64_t cleaned = 0;
  };

  storage::DamageTable& damage() const;
  void RepairPartition(GroupId group, Callback<Status> done);
  void RepairNext(Search& search, const Next& next);
  /// They begin with the batch at that offset; none: the bucket has no sound copy either.
  void ReadCopies(const Search& search, Copies& copies, const Next& next);

  const Context& context_;
  BusyMark repairing_;
  size_t lost_before_ = 0;
  Backoff backoff_;
  int64_t try_at_us_ = 0;
};

}  // namespace jangada::server::backup
