#include "server/node/rollback_guard.h"

#include <string>
#include <utility>

#include "base/log.h"
#include "server/cluster/fields.h"

namespace jangada::server {

RollbackGuard::RollbackGuard(Context context, std::string_view saved, const Uuid& new_lineage)
    : context_(std::move(context)) {
  Result<Generations> loaded = fields::Decode<Generations>(saved);
  const bool is_ours = loaded.ok() && loaded->disk_id == context_.disk_id;
  known_ = is_ours ? *std::move(loaded) : Generations{context_.disk_id, {new_lineage}, {}};
}

void RollbackGuard::StartAdvancing() {
  context_.executor.Post([this] { Advance(); });
}

void RollbackGuard::Advance() {
  Save(/*step=*/1);
  context_.executor.After(kAdvanceEveryUs, [this] { Advance(); });
}

void RollbackGuard::Save(uint64_t step) {
  std::unique_lock lock(mutex_);
  Generations next = known_;
  save_posted_ = false;
  lock.unlock();
  next.own.number += step;
  if (const Status saved = context_.save(fields::Encode(next).view()); !saved.ok()) {
    // A full or failing disk is reported by the log store; the next minute tries again.
    log::Debug("cannot record the folder's generation reason=\"{}\"", saved.error().message);
    return;
  }
  lock.lock();
  known_.own = next.own;
}

Status RollbackGuard::Check(const PeerIdentity& peer) const {
  const auto seen = peer.generations_seen.find(context_.self);
  if (seen == peer.generations_seen.end()) return {};
  const FolderGeneration here = own();
  if (seen->second.lineage != here.lineage || seen->second.number <= here.number) return {};
  const std::string self = std::to_string(context_.self.value());
  return Error{ErrorCode::kPermissionDenied,
               "the data_dir of node " + self + " is an older copy than the one that node " +
                   std::to_string(peer.node.value()) +
                   " knows, and lacks what was acknowledged since: put the newer one back, or "
                   "restore all nodes from one backup; or empty it and run `jangada node remove " +
                   self + "`, then `jangada node add " + self + "`"};
}

bool RollbackGuard::Learn(NodeId peer, const FolderGeneration& told) {
  if (told.lineage.IsZero()) return false;
  std::unique_lock lock(mutex_);
  FolderGeneration& seen = known_.seen[peer];
  if (told.lineage == seen.lineage && told.number <= seen.number) return false;
  seen = told;
  const bool post = !std::exchange(save_posted_, true);
  lock.unlock();
  if (post) context_.executor.Post([this] { Save(/*step=*/0); });
  return true;
}

FolderGeneration RollbackGuard::own() const {
  const std::lock_guard lock(mutex_);
  return known_.own;
}

std::map<NodeId, FolderGeneration> RollbackGuard::seen() const {
  const std::lock_guard lock(mutex_);
  return known_.seen;
}

}  // namespace jangada::server
