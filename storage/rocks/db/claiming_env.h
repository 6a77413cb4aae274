// The files of a RocksDB on a disk that others may fill. RocksDB cannot go on after a write that
// found no space, so each write first takes its blocks, which can be tried again. For the
// same reason an open waits where the process has no descriptor left.
#pragma once

#include <rocksdb/env.h>

#include <cstdint>
#include <functional>
#include <memory>

namespace jangada::storage {

/// Frees about so many bytes of the disk. False: it has none left. Any thread.
using ReleaseSpace = std::function<bool(int64_t)>;

/// `base` outlives the result.
std::unique_ptr<rocksdb::Env> NewClaimingEnv(rocksdb::Env& base, ReleaseSpace release);

}  // namespace jangada::storage
