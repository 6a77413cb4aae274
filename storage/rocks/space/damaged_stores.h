// DamagedStores: the folders `db.damaged-N` beside a store's database, which a start has moved
// aside. It looks at the disk on an executor that may block, so that others need not. Any thread.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/executor.h"
#include "storage/log_store.h"

namespace jangada::storage {

class DamagedStores {
 public:
  /// Finds the folders in `path`, and blocks for that. `executor` stops before this is destroyed.
  DamagedStores(const std::string& path, Executor& executor);

  /// As of about a second ago: an operator may remove them.
  std::vector<DamagedStore> List() const;
  /// `done` runs on the executor.
  void Remove(Callback<Status> done);

 private:
  /// Forgets the folders that are gone.
  void Refresh();
  void KeepRefreshing();

  Executor& executor_;
  mutable std::mutex mutex_;
  std::vector<DamagedStore> stores_;  // guarded by mutex_
};

}  // namespace jangada::storage
