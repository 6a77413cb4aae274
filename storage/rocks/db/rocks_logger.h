// RocksDB's lines go into the node's log, not into a file of its own. Debian's RocksDB 7.8 ends the
// process on an assertion at its next line, once a write to that file has failed. Any thread.
#pragma once

#include <rocksdb/env.h>

#include <memory>

namespace jangada::storage {

/// RocksDB's errors become warnings, since the store reports what follows from them, and its
/// warnings lines for debugging.
std::shared_ptr<rocksdb::Logger> NewRocksLogger();

}  // namespace jangada::storage
