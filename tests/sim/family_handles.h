// The handles of the simulated database's column families. A WriteBatch takes only real ones, so
// they belong to an empty database in memory, which lives as long as the process. Any thread.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

namespace jangada::sim {

/// `id`: 1 to 3, as in a real store.
rocksdb::ColumnFamilyHandle* FamilyHandle(uint32_t id);

}  // namespace jangada::sim
