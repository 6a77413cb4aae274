// Table rebuild: RocksDB cannot compact a table with a damaged block, and offers no way to drop
// one. So the start copies every row that can be read into a new database, beside the same
// segments. Entries whose rows cannot be read get an empty one, which is damaged like any other
// and is repaired from a peer. Blocks; on the thread that opens the store.
//
// The copy is made in `rebuilding/db`. Its rename to `db.rebuilt` decides: a start that finds that
// folder puts it in the place of `db`, and one that does not begins again.
#pragma once

#include <string>

#include "base/result.h"
#include "storage/disk/disk_space.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/synced_mark.h"

namespace jangada::storage {

/// Closes `damaged`. After these errors the database is as it was: kDataCorrupt, it is in format 1,
/// or more than entries is damaged; kDiskFull, the disk has no room for the copy.
Status RebuildTables(RocksDb damaged, const RocksOptions& options, SyncedMark* mark,
                     DiskSpace& space);

/// Completes a rebuild in the store's folder that was decided; else does nothing.
Status FinishRebuild(const std::string& path);

}  // namespace jangada::storage
