#include "server/node/identity/restore.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/node/identity/log_presence.h"
#include "server/node/identity/saved_identity.h"
#include "server/security/crypto.h"

namespace jangada::server {
namespace {

constexpr size_t kMaxRestoreNameBytes = 100;

Status CheckRestoreName(std::string_view name) {
  const bool printable = std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
  if (printable && !name.empty() && name.size() <= kMaxRestoreNameBytes) return {};
  return Error{ErrorCode::kInvalidArgument,
               "the name of a restore must have 1 to " + std::to_string(kMaxRestoreNameBytes) +
                   " printable ASCII characters and no space; choose one such as today's date"};
}

/// Never change this: the nodes of one restore may be marked by different releases.
Uuid RestoredClusterId(const Uuid& original, std::string_view name) {
  const size_t size = original.Raw().size();
  const std::string digest =
      security::Digest(security::ScramMechanism::kSha256, original.Raw().append(name));
  return Uuid::FromRaw(std::string_view(digest).substr(0, size)).value_or(Uuid());
}

Error HoldsNoBackup() {
  return {ErrorCode::kFailedPrecondition,
          "data_dir holds no node of a cluster: put this node's copy there first. A node that was "
          "added after the backup stays empty, and needs no --restore"};
}

}  // namespace

Result<storage::DataFolderMeta> MarkedAsRestored(storage::DataFolderMeta meta,
                                                 std::string_view name) {
  TRY(CheckRestoreName(name));
  if (meta.cluster_id.IsZero()) return HoldsNoBackup();
  if (meta.restored_from.IsZero()) {
    // This is the restored cluster's own folder or a copy of it, and only the operator knows which.
    if (meta.restore_name == name) {
      return Error{ErrorCode::kFailedPrecondition,
                   "the restore '" + meta.restore_name +
                       "' is complete in this data_dir, and nothing was changed: start the node; "
                       "or, if the directory is a backup made since, restore it under a new name"};
    }
    meta.restored_from = meta.cluster_id;
  }
  meta.restore_name = name;
  meta.cluster_id = RestoredClusterId(meta.restored_from, name);
  return meta;
}

Result<Uuid> MarkFolderAsRestored(const std::string& data_dir, NodeId node, std::string_view name) {
  if (!storage::DataFolder::Exists(data_dir)) return HoldsNoBackup();
  TRY_ASSIGN(const std::unique_ptr<storage::DataFolder> folder,
             storage::DataFolder::Open(data_dir, node, Uuid()));
  TRY(CheckFeatureLevel(folder->meta()));
  TRY(CheckLogPresence(*folder));
  TRY_ASSIGN(storage::DataFolderMeta marked, MarkedAsRestored(folder->meta(), name));
  TRY(folder->Save(std::move(marked)));
  return folder->meta().cluster_id;
}

}  // namespace jangada::server
