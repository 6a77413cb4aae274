// One erasure of deleted records from all files of a store: first the segments, then the database.
#pragma once

#include "base/callback.h"
#include "storage/rocks/space/segment_reclaimer.h"
#include "storage/rocks/space/space_reclaimer.h"

namespace jangada::storage {

/// `tables` null: the database has no files. `done` runs on the executor of one of the two. Any
/// thread. REQUIRES: no other erasure runs.
void EraseDeletedRecords(const RocksDb& db, LogSyncer& writer, SegmentReclaimer& segments,
                         SpaceReclaimer* tables, Callback<Status> done);

}  // namespace jangada::storage
