// Checks the rows of a frame by their own structure and checksums. No I/O; any thread.
#pragma once

#include <string_view>

#include "storage/rocks/db/rocks_db.h"

namespace jangada::storage {

/// Whether `rows` are a write batch for the families of `db`, in which each entry passes its CRC.
/// Other rows have none.
bool AreRowsSound(const RocksDb& db, std::string_view rows);

}  // namespace jangada::storage
