// Where the tables of `entries` still hold the rows of deleted entries, so that a compaction
// rewrites those places and no others. It is read from the tables each time, so a restart forgets
// nothing. Blocks; any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "storage/rocks/space/space_context.h"

namespace jangada::storage {

struct KeyRange {
  std::string begin;
  std::string end;  // excluded
  // In tables, about.
  int64_t deleted_bytes = 0;
  int64_t live_bytes = 0;
};

/// Ascending. A place that is damaged counts as one.
Result<std::vector<KeyRange>> FindDeletedKeys(const RocksDb& db, const ViewTable& views);

/// Joins the ranges that share tables, into steps of a compaction, and tells their sizes.
std::vector<KeyRange> JoinIntoSteps(const RocksDb& db, std::vector<KeyRange> ranges);

/// Rewrites the tables of the range without what is deleted, down to the last level.
Status DropDeletedKeys(const RocksDb& db, const KeyRange& step, std::atomic<bool>* canceled);

/// The same for all sparse rows.
Status DropDeletedStretches(const RocksDb& db, std::atomic<bool>* canceled);

/// Rewrites all tables, and copies the values out of the `oldest` of all `count` blob files.
Status EmptyBlobFiles(const RocksDb& db, size_t oldest, size_t count, std::atomic<bool>* canceled);

}  // namespace jangada::storage
