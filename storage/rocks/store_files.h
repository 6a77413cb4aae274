// The files that a start of the store needs: checks them for a scrub, and makes them few. The calls
// block; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "storage/disk/disk_space.h"
#include "storage/file_scrub.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/synced_mark.h"

namespace jangada::storage {

/// Writes the rows in memory into tables, which have parity. Until then a start replays them from
/// frames, where one damaged row hides all later writes. It does nothing on a full disk.
Status FlushIfThereIsRoom(const RocksDb& db, DiskSpace& space);

/// REQUIRES: on the writer's executor. `path` names the mark in the log.
FileScrub ScrubMark(SyncedMark& mark, const std::string& path);

/// Checks and mends one file. `place` is 0 for the first, then FileScrub::next. Tables that are
/// written meanwhile wait for the next scrub. REQUIRES: the database has parity.
Result<FileScrub> ScrubNextFile(const RocksDb& db, DiskSpace& space, uint64_t place);

}  // namespace jangada::storage
