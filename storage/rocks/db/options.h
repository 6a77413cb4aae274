// RocksOptions: where a store lies, and the sizes that it works with. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "base/uuid.h"
#include "storage/segments/segment_options.h"

namespace rocksdb {
class Env;
}

namespace jangada::storage {

/// The format of RocksDB's table files. It is pinned, because RocksDB 9 would write version 6,
/// which RocksDB 7.8 does not read: a data folder could not go back to an older system.
inline constexpr uint32_t kTableFormatVersion = 5;

struct RocksOptions {
  std::string path;  // a folder of the store's own; made if absent
  SegmentOptions segments;
  /// Below this much free space no produce is accepted. 0: the smaller of 1 GiB and 5 % of the
  /// disk.
  int64_t min_free_bytes = 0;
  /// False: the store takes no ballast, and RocksDB does not preallocate its files.
  bool reserves_space = true;
  /// Of entries in memory before they are written out a second time. On a small disk both are
  /// smaller.
  size_t write_buffer_bytes = 32 << 20;
  /// What one step of a compaction of entries reads, about: its results are there before that goes.
  uint64_t compaction_step_bytes = 256 << 20;
  size_t block_cache_bytes = 16 << 20;
  int reader_threads = 2;
  /// See database_parity.h. It uses the machine's files, whatever `env` is.
  bool keeps_parity = false;
  /// Of the folder that the store is part of. A store that names another one is refused; zero: any
  /// will do.
  Uuid disk_id;
  /// The files of the database; null: the machine's. A test puts one with faults there. Outlives
  /// the store.
  rocksdb::Env* env = nullptr;
  /// For a write of the database that finds the disk full (claiming_env.h); may be empty.
  std::function<bool(int64_t)> release_space = {};
};

}  // namespace jangada::storage
