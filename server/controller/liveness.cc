#include "server/controller/liveness.h"

#include <algorithm>

namespace jangada::server {

void Liveness::OnStatus(const NodeStatus& status, int64_t now_us) {
  auto [it, is_new] = signs_.try_emplace(status.from);
  Sign& sign = it->second;
  std::optional<int64_t>& contact_us = contact_us_[status.from];
  if (std::ranges::count(status.unheard, self_) == 0) contact_us = now_us;
  if (is_new || now_us - sign.last_us > kWindowUs) sign.first_us = now_us;
  if (is_new || status.condition.feature_level != sign.condition.feature_level) {
    sign.level_us = now_us;
  }
  sign.last_us = now_us;
  sign.condition = status.condition;
}

void Liveness::OnRefused(NodeId node) { signs_.erase(node); }

bool Liveness::IsLive(NodeId node, int64_t now_us) const {
  if (node == self_) return true;
  if (!IsHeard(node, now_us)) return false;
  // A node that has just come back has not had the time to hear this one.
  const int64_t first_us = signs_.at(node).first_us;
  return now_us - std::max(first_us, LastContactUs(node).value_or(first_us)) <= kWindowUs;
}

bool Liveness::IsHeard(NodeId node, int64_t now_us) const {
  if (node == self_) return true;
  const auto it = signs_.find(node);
  return it != signs_.end() && now_us - it->second.last_us <= kWindowUs;
}

std::optional<int64_t> Liveness::LastContactUs(NodeId node) const {
  const auto it = contact_us_.find(node);
  return it == contact_us_.end() ? std::nullopt : it->second;
}

bool Liveness::CanVote(NodeId node, int64_t now_us) const {
  const auto it = signs_.find(node);
  return IsLive(node, now_us) && (it == signs_.end() || it->second.condition.disk_stalled_ms == 0);
}

bool Liveness::IsFit(NodeId node, int64_t now_us) const {
  if (!IsLive(node, now_us)) return false;
  auto it = signs_.find(node);
  return it == signs_.end() || !it->second.condition.draining;
}

bool Liveness::MayLead(NodeId node, int64_t now_us) const {
  if (!IsFit(node, now_us)) return false;
  auto it = signs_.find(node);
  if (it == signs_.end()) return true;
  const NodeCondition& condition = it->second.condition;
  return condition.accepts_produce && condition.disk_stalled_ms == 0;
}

bool Liveness::HasBadLink(NodeId node) const {
  const auto it = signs_.find(node);
  return it != signs_.end() && it->second.condition.bad_link;
}

std::optional<bool> Liveness::HasBucket(NodeId node) const {
  const auto it = signs_.find(node);
  if (it == signs_.end()) return std::nullopt;
  return it->second.condition.has_bucket;
}

int64_t Liveness::LiveForUs(NodeId node, int64_t now_us) const {
  auto it = signs_.find(node);
  if (it == signs_.end() || !IsLive(node, now_us)) return 0;
  return now_us - it->second.first_us;
}

int64_t Liveness::KnowsLevelForUs(NodeId node, uint32_t level, int64_t now_us) const {
  auto it = signs_.find(node);
  if (it == signs_.end() || !IsLive(node, now_us)) return 0;
  if (it->second.condition.feature_level < level) return 0;
  return now_us - std::max(it->second.first_us, it->second.level_us);
}

std::vector<NodeId> Liveness::LiveNodes(int64_t now_us) const {
  std::vector<NodeId> live;
  if (!signs_.contains(self_)) live.push_back(self_);
  for (const auto& [node, sign] : signs_) {
    if (IsLive(node, now_us)) live.push_back(node);
  }
  std::sort(live.begin(), live.end());
  return live;
}

std::map<NodeId, NodeView> Liveness::Nodes(int64_t now_us) const {
  std::map<NodeId, NodeView> nodes;
  for (const auto& [node, sign] : signs_) {
    NodeView& view = nodes[node];
    view = {.live = IsLive(node, now_us), .condition = sign.condition};
    if (view.condition.date_ms != 0) view.condition.date_ms += (now_us - sign.last_us) / 1000;
  }
  return nodes;
}

}  // namespace jangada::server
