#include "server/node/peers/cut_off_watch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/log.h"

namespace jangada::server {

Status CutOffWatch::Look(const std::vector<NodeId>& voters, const Liveness& liveness,
                         const std::map<NodeId, NodeView>& nodes, int64_t now_us) {
  const bool was_paused = now_us - std::exchange(looked_us_, now_us) > kOwnPauseUs;
  if (was_paused && !is_cut_off_) listens_since_us_ = now_us;
  std::string why;
  const std::string name = "node " + std::to_string(self_.value());
  if (LacksMajority(voters, liveness, now_us)) {
    why = name + " has no contact with a majority of the controller's voters";
  } else if (HangsAlone(nodes)) {
    why = "the disk of " + name + " hangs";
  }
  const bool was_cut_off = std::exchange(is_cut_off_, !why.empty());
  if (!is_cut_off_) {
    if (was_cut_off) log::Info("no longer sending clients to other nodes node={}", self_.value());
    return {};
  }
  if (!was_cut_off) log::Warn("sending clients to other nodes reason=\"{}\"", why);
  return Error{ErrorCode::kUnavailable, why + ": try another node, or run `jangada status`",
               ErrorReason::kCutOff};
}

bool CutOffWatch::LacksMajority(const std::vector<NodeId>& voters, const Liveness& liveness,
                                int64_t now_us) const {
  const auto is_in_contact = [&](NodeId node) {
    const int64_t contact_us = liveness.LastContactUs(node).value_or(listens_since_us_);
    return node == self_ || now_us - std::max(contact_us, listens_since_us_) < kPatienceUs;
  };
  return !voters.empty() && 2 * std::ranges::count_if(voters, is_in_contact) <= std::ssize(voters);
}

/// Such a node learns of no new topic, because it cannot write the controller's log.
bool CutOffWatch::HangsAlone(const std::map<NodeId, NodeView>& nodes) const {
  const auto own = nodes.find(self_);
  if (own == nodes.end() || own->second.condition.disk_stalled_ms * 1000 < kPatienceUs)
    return false;
  return std::ranges::any_of(nodes, [](const auto& node) {
    return node.second.live && node.second.condition.disk_stalled_ms == 0;
  });
}

}  // namespace jangada::server
