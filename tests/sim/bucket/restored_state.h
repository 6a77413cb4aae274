// What a restored cluster must serve, held against the original's committed records and the restore
// point: each partition's committed records at their offsets and no aborted one, the last value of
// every key and no deleted one, the groups' offsets, the queues' unfinished jobs, and producer ids
// that are new. One thread.
#pragma once

#include "tests/sim/bucket/director.h"
#include "tests/sim/bucket/point_watch.h"

namespace jangada::sim {

struct Restored {
  Cluster& cluster;
  Director& director;  // of that cluster
  BackupModel& original;
  const PointWatch::Point& point;
};

/// Also writes a record to each partition. The error says what is wrong.
Status JudgeRestoredState(const Restored& restored);

}  // namespace jangada::sim
