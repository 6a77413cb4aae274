// What differs between the versions of RocksDB. Pure.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <memory>
#include <utility>

namespace jangada::compat {

#if ROCKSDB_MAJOR >= 10
/// What DB::Open fills.
using OpenedRocksDb = std::unique_ptr<rocksdb::DB>;
inline constexpr bool kRocksDbClosesAfterFailedWrite = true;
#else
using OpenedRocksDb = rocksdb::DB*;
/// Debian builds these versions with assertions, and one of them ends the process when a log file
/// that met an error is closed.
inline constexpr bool kRocksDbClosesAfterFailedWrite = false;
#endif

inline std::unique_ptr<rocksdb::DB> Own(OpenedRocksDb& db) {
  return std::unique_ptr<rocksdb::DB>(std::exchange(db, nullptr));
}

}  // namespace jangada::compat
