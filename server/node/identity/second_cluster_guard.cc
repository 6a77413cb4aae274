#include "server/node/identity/second_cluster_guard.h"

#include <utility>

#include "base/cut_text.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/troubles.h"

namespace jangada::server {
namespace {

constexpr size_t kMaxCallerAddressBytes = 120;

constexpr troubles::Trouble kRefusesAsSecondCluster{
    .kind = "second_cluster",
    .severity = troubles::Severity::kCritical,
    .what = "refused all clients",
    .impact = "it has founded a second cluster, which has no records yet",
    .next =
        "stop it, and replace it in the other cluster as after a lost disk "
        "(docs/internals/rare-cases.md); or, to serve all the same, restart it with "
        "cluster.allow_second_cluster: true"};
constexpr troubles::Trouble kServesAsSecondCluster{
    .kind = "second_cluster",
    .severity = troubles::Severity::kCritical,
    .what = "been listed by two clusters",
    .impact = "clients of the other cluster may read and write in this one",
    .next =
        "stop the nodes that are in the wrong cluster and keep their data "
        "(docs/internals/rare-cases.md), or run `jangada node remove` in the other cluster"};

}  // namespace

SecondClusterGuard::SecondClusterGuard(Context context)
    : context_(std::move(context)), claim_(context_.note.loaded) {
  if (claim_.empty()) return;
  ticks_left_ = kClaimTicks;
  refuses_ = true;
}

void SecondClusterGuard::Start() {
  is_running_ = true;
  if (ticks_left_ > 0) Tick();
}

void SecondClusterGuard::OnClaim(const PeerIdentity& caller, const Uuid& own_cluster_id) {
  {
    const std::lock_guard lock(mutex_);
    claim_ = "it belongs to cluster " + own_cluster_id.ToString() + ", but node " +
             std::to_string(caller.node.value()) + " at " +
             CutText(Printable(caller.address.ToString()), kMaxCallerAddressBytes) +
             " lists it in cluster " + caller.cluster_id.ToString();
  }
  if (std::exchange(ticks_left_, kClaimTicks) == 0) Tick();
}

Status SecondClusterGuard::CheckServing() const {
  if (!refuses_) return {};
  const std::lock_guard lock(mutex_);
  return Error{ErrorCode::kUnavailable,
               "This node refuses clients: " + claim_ + "; " + kRefusesAsSecondCluster.next + "."};
}

void SecondClusterGuard::Tick() {
  if (!is_running_) return;
  if (--ticks_left_ == 0) {
    log::Info("no other cluster calls this node any more");
    troubles::End(kRefusesAsSecondCluster);
    troubles::End(kServesAsSecondCluster);
    return SetRefusing(false);
  }
  context_.executor.After(kTickUs, [this] { Tick(); });
  if (context_.allows_second_cluster) return Decide(NodeUse::kUsed);
  // Asked at each tick, since a record may have been under way when the refusal began.
  if (std::exchange(is_finding_use_, true)) return;
  context_.find_use([this](NodeUse use) {
    is_finding_use_ = false;
    if (is_running_ && ticks_left_ > 0) Decide(use);
  });
}

void SecondClusterGuard::Decide(NodeUse use) {
  if (use != NodeUse::kUnknown) SetRefusing(use == NodeUse::kUnused);
  troubles::Note(refuses_ ? kRefusesAsSecondCluster : kServesAsSecondCluster, claim_);
  troubles::End(refuses_ ? kServesAsSecondCluster : kRefusesAsSecondCluster);
}

void SecondClusterGuard::SetRefusing(bool refuses) {
  if (refuses_.exchange(refuses) == refuses || !context_.note.save) return;
  context_.note.save(refuses ? claim_ : std::string());
}

}  // namespace jangada::server
