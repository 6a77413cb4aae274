// TableEraser: removes every byte of deleted records from the files of RocksDB: its tables, blob
// files and write-ahead logs. It rewrites the tables that hold such rows, and leaves all others
// alone. On the space reclaimer's executor, which it blocks.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/callback.h"
#include "storage/rocks/db/segment_rows.h"
#include "storage/rocks/space/space_context.h"

namespace jangada::storage {

class TableEraser {
 public:
  /// `canceled` outlives the eraser.
  TableEraser(const SpaceContext& context, std::atomic<bool>& canceled)
      : context_(context), canceled_(canceled) {}

  /// Erases what was deleted before the call, and the former rows of `replaced`.
  void Erase(const std::vector<Replaced>& replaced, Callback<Status> done);

 private:
  Status CompactTables(const std::vector<Replaced>& replaced);
  /// Those with garbage, and the piles of small ones that format 2 used to make.
  Status EmptyBlobs();
  /// The files of the folder that RocksDB no longer uses, or does not use yet.
  std::set<std::string> UnusedFiles() const;
  /// RocksDB removes a file in the background, when its last reader is done.
  void AwaitRemoval(std::set<std::string> files, int looks_left, Callback<Status> done);

  const SpaceContext context_;
  std::atomic<bool>& canceled_;
};

}  // namespace jangada::storage
