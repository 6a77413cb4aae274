#include "server/monitoring/readiness.h"

namespace jangada::server {
namespace {

/// By a cause in the node itself.
bool IsImpaired(const NodeLook& look) {
  return look.draining || look.disk_stalled_ms > 0 || !look.refusal.empty();
}

/// "3 of its 40 replicas ..."
void AddReplicas(std::vector<std::string>& reasons, const ReplicaTally& tally, size_t count,
                 const char* what) {
  if (count == 0) return;
  reasons.push_back(std::to_string(count) + " of its " + std::to_string(tally.expected) +
                    " replicas " + what);
}

}  // namespace

std::vector<std::string> ReasonsNotReady(const NodeLook& look) {
  if (look.draining) return {"The node is being stopped."};
  if (!look.refusal.empty()) return {look.refusal};
  if (look.disk_stalled_ms > 0) {
    return {"The disk has hung for " + std::to_string(look.disk_stalled_ms / 1000) +
            " s: a write has not completed."};
  }
  if (!look.found_cluster) {
    return {"The node has not found its cluster yet: are its seed nodes running?"};
  }
  if (!look.controller_known) {
    return {"The node knows no controller: are most of the nodes running?"};
  }
  if (!look.registered) return {"The node has not registered with the controller yet."};
  std::vector<std::string> reasons;
  if (look.controller_behind) {
    reasons.push_back("The node has not caught up with the controller's log.");
  }
  const ReplicaTally& tally = look.replicas;
  AddReplicas(reasons, tally, tally.missing, "have not started.");
  AddReplicas(reasons, tally, tally.repairing, "were damaged and are being repaired.");
  AddReplicas(reasons, tally, tally.joining, "are new here, and are being copied.");
  AddReplicas(reasons, tally, tally.leaderless, "know no leader.");
  // The leaders' answers would count the replicas above a second time.
  AddReplicas(reasons, tally, tally.in_sync() ? look.not_caught_up : tally.behind,
              "have not caught up with their leaders.");
  return reasons;
}

void Readiness::Observe(const NodeLook& look, int64_t now_us) {
  std::vector<std::string> reasons = ReasonsNotReady(look);
  if (reasons.empty()) {
    wanting_since_us_ = -1;
    // A follower that has just come back believes itself whole until its leader's first append.
    if (!ready_ && ++good_looks_ < kGoodLooks) {
      reasons_ = {"The node has caught up, and waits for one more readiness check."};
      return;
    }
    ready_ = true;
    reasons_.clear();
    return;
  }
  good_looks_ = 0;
  if (wanting_since_us_ < 0) wanting_since_us_ = now_us;
  // An election, or a lag under load, is no reason to send every client elsewhere.
  if (ready_ && !IsImpaired(look) && now_us - wanting_since_us_ < kPatienceUs) return;
  ready_ = false;
  reasons_ = std::move(reasons);
}

void OwnReadiness::Observe(NodeLook look, int64_t now_us) {
  if (has_caught_up()) {
    reasons_ = IsImpaired(look) ? ReasonsNotReady(look) : std::vector<std::string>();
    return;
  }
  if (look.registered && registered_since_us_ < 0) registered_since_us_ = now_us;
  if (look.registered && now_us - registered_since_us_ >= kLeaderlessPatienceUs) {
    look.replicas.leaderless = 0;
  }
  reasons_ = ReasonsNotReady(look);
  if (look.awaits_replicas) reasons_.emplace_back("The node has not got all its replicas yet.");
  good_looks_ = reasons_.empty() ? good_looks_ + 1 : 0;
  if (reasons_.empty() && !has_caught_up()) {
    reasons_ = {"The node has caught up, and waits for one more readiness check."};
  }
}

}  // namespace jangada::server
