#include "server/node/identity/saved_identity.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace jangada::server {

Status CheckFeatureLevel(const storage::DataFolderMeta& meta) {
  if (meta.feature_level <= kNewestFeatureLevel) return {};
  return Error{ErrorCode::kUnsupportedVersion,
               "data_dir belongs to a cluster that uses feature level " +
                   std::to_string(meta.feature_level) + ", and this program knows levels up to " +
                   std::to_string(kNewestFeatureLevel) + "; start a newer jangada-server on it"};
}

Status RecordFloorLevel(storage::DataFolder& folder) {
  if (folder.meta().feature_level >= kFloorFeatureLevel) return {};
  storage::DataFolderMeta meta = folder.meta();
  meta.feature_level = kFloorFeatureLevel;
  return folder.Save(meta);
}

SavedIdentity::SavedIdentity(storage::DataFolder& folder)
    : SavedIdentity(folder.meta(),
                    [&folder](const storage::DataFolderMeta& meta) { return folder.Save(meta); }) {}

SavedIdentity::SavedIdentity(storage::DataFolderMeta meta, Save save)
    : save_(std::move(save)), meta_(std::move(meta)) {
  // The folder's meta has a version and a CRC of its own: bytes that are not ours can't come here.
  identity_ = {.node = meta_.node,
               .disk_id = meta_.disk_id,
               .seed_disks = DecodeBootstrap(meta_.seed_disks).value(),
               .cluster_id = meta_.cluster_id,
               .feature_level = std::max(meta_.feature_level, kFloorFeatureLevel)};
}

NodeIdentity SavedIdentity::Get() const {
  const std::lock_guard lock(mutex_);
  return identity_;
}

Status SavedIdentity::SaveBootstrap(const std::vector<SeedDisk>& seed_nodes,
                                    uint32_t feature_level) {
  storage::DataFolderMeta next = meta_;
  next.seed_disks = EncodeBootstrap(seed_nodes);
  next.feature_level = feature_level;
  TRY(save_(next));
  meta_ = std::move(next);
  const std::lock_guard lock(mutex_);
  identity_.seed_disks = seed_nodes;
  identity_.feature_level = feature_level;
  return {};
}

Status SavedIdentity::SaveCluster(const Uuid& cluster_id) {
  storage::DataFolderMeta next = meta_;
  next.cluster_id = cluster_id;
  TRY(save_(next));
  meta_ = std::move(next);
  const std::lock_guard lock(mutex_);
  identity_.cluster_id = cluster_id;
  return {};
}

Status SavedIdentity::SaveFeatureLevel(uint32_t level) {
  if (level < kFloorFeatureLevel || level <= meta_.feature_level) return {};
  storage::DataFolderMeta next = meta_;
  next.feature_level = level;
  TRY(save_(next));
  meta_ = std::move(next);
  const std::lock_guard lock(mutex_);
  identity_.feature_level = level;
  return {};
}

Status SavedIdentity::SaveRestored() {
  if (!IsRestoring()) return {};
  storage::DataFolderMeta next = meta_;
  next.restored_from = Uuid();
  TRY(save_(next));
  meta_ = std::move(next);
  return {};
}

}  // namespace jangada::server
