#include "server/node/identity/rollback_guard.h"

#include <iterator>
#include <string>
#include <utility>

#include "base/log.h"
#include "server/cluster/fields.h"

namespace jangada::server {
namespace {

constexpr uint64_t kMaxGap = uint64_t{1} << 32;

/// Also true of a number that is older than all of `runs`.
bool MayHaveHad(const std::map<uint64_t, uint64_t>& runs, uint64_t number) {
  const auto later = runs.upper_bound(number);
  return later == runs.begin() || number <= std::prev(later)->second;
}

}  // namespace

RollbackGuard::RollbackGuard(Context context, std::string_view saved, Random& random)
    : context_(std::move(context)), gap_(random.Between(1, kMaxGap)) {
  Result<Generations> loaded = fields::Decode<Generations>(saved);
  if (loaded.ok() && loaded->disk_id == context_.disk_id) {
    known_ = *std::move(loaded);
  } else {
    known_ = {
        .disk_id = context_.disk_id, .own = {Uuid::Make(random)}, .runs = {{0, 0}}, .seen = {}};
  }
}

void RollbackGuard::StartAdvancing() {
  context_.executor.Post([this] { Advance(); });
}

void RollbackGuard::Advance() {
  context_.executor.After(kAdvanceEveryUs, [this] { Advance(); });
  Generations next = TakeSnapshot();
  next.own.number += advanced_ ? 1 : gap_;
  next.runs[advanced_ ? next.runs.rbegin()->first : next.own.number] = next.own.number;
  if (next.runs.size() > kKeptRuns) next.runs.erase(next.runs.begin());
  if (!Save(next)) return;
  advanced_ = true;
  const std::lock_guard lock(mutex_);
  known_.own = next.own;
  known_.runs = std::move(next.runs);
}

RollbackGuard::Generations RollbackGuard::TakeSnapshot() {
  const std::lock_guard lock(mutex_);
  save_posted_ = false;
  return known_;
}

bool RollbackGuard::Save(const Generations& generations) const {
  const Status saved = context_.save(fields::Encode(generations).view());
  // A full or failing disk is reported by the log store; the next minute tries again.
  if (!saved.ok()) log::Debug("cannot record generations reason=\"{}\"", saved.error().message);
  return saved.ok();
}

Status RollbackGuard::Check(const PeerIdentity& peer) const {
  const auto shown = peer.generations_seen.find(context_.self);
  if (shown == peer.generations_seen.end()) return {};
  const std::lock_guard lock(mutex_);
  const auto& [lineage, number] = shown->second;
  if (lineage != known_.own.lineage || MayHaveHad(known_.runs, number)) return {};
  const std::string self = std::to_string(context_.self.value());
  return Error{
      ErrorCode::kPermissionDenied,
      "the data_dir of node " + self + " comes from an older copy than the one that node " +
          std::to_string(peer.node.value()) +
          " knew, and lacks what that one acknowledged: put the newer one back, or "
          "restore all nodes from one backup; or empty it and run `jangada node remove " +
          self + "` (`jangada recover` if most nodes are refused), then `jangada node add " + self +
          "`"};
}

bool RollbackGuard::Learn(NodeId peer, const FolderGeneration& told) {
  // An older program, or a folder that no cluster has accepted, such as a lost disk's replacement.
  if (told.number == 0) return false;
  std::unique_lock lock(mutex_);
  FolderGeneration& seen = known_.seen[peer];
  if (told.lineage == seen.lineage && told.number <= seen.number) return false;
  seen = told;
  const bool post = !std::exchange(save_posted_, true);
  lock.unlock();
  if (post) context_.executor.Post([this] { Save(TakeSnapshot()); });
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
