// SavedIdentity: who this node is, in memory for all threads and in the data folder for ever. The
// folder is written first.
#pragma once

#include <functional>
#include <mutex>

#include "server/controller/bootstrap.h"
#include "storage/data_folder.h"

namespace jangada::server {

/// kUnsupportedVersion: the folder is of a cluster whose feature level this program does not know.
Status CheckFeatureLevel(const storage::DataFolderMeta& meta);

/// From now on programs below the floor refuse the directory. Call it before the log is opened.
Status RecordFloorLevel(storage::DataFolder& folder);

class SavedIdentity final : public IdentityStore {
 public:
  /// Replaces what the folder says, synced before it returns.
  using Save = std::function<Status(const storage::DataFolderMeta&)>;

  /// `folder` outlives the keeper.
  explicit SavedIdentity(storage::DataFolder& folder);
  /// `meta`: what the folder says now.
  SavedIdentity(storage::DataFolderMeta meta, Save save);

  NodeIdentity Get() const;

  Status SaveBootstrap(const std::vector<SeedDisk>& seed_nodes, uint32_t feature_level) override;
  Status SaveCluster(const Uuid& cluster_id) override;
  /// From now on a program that does not know `level` refuses the folder. Writes only if it rose.
  Status SaveFeatureLevel(uint32_t level);
  /// The folder was restored, and the controller's log may not have recorded that yet. On the
  /// thread that saves.
  bool IsRestoring() const { return !meta_.restored_from.IsZero(); }
  /// The controller's log has recorded the restore. Writes only if IsRestoring().
  Status SaveRestored();

 private:
  const Save save_;
  storage::DataFolderMeta meta_;  // owned by whoever saves: one thread at a time
  mutable std::mutex mutex_;
  NodeIdentity identity_;  // guarded by mutex_
};

}  // namespace jangada::server
