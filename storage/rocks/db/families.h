// The column families of the store's RocksDB, with settings chosen for a log. Pure; any thread.
#pragma once

#include <rocksdb/db.h>

#include <vector>

#include "storage/rocks/db/options.h"

namespace jangada::storage {

inline constexpr char kEntriesFamily[] = "entries";
inline constexpr char kMetaFamily[] = "meta";

/// From so many new tables on the reclaimer may merge them among themselves. RocksDB waits for
/// more, and then rewrites the whole next level.
inline constexpr size_t kTablesToMerge = 4;

/// The default family, `entries`, `sparse` and `meta`.
std::vector<rocksdb::ColumnFamilyDescriptor> Families(const RocksOptions& options);

}  // namespace jangada::storage
