#include "server/controller/upgrade.h"

#include <algorithm>
#include <string>

namespace jangada::server {
namespace {

/// What `node` has to do with it that the cluster cannot use `level`; empty: nothing.
std::string HindranceBy(const NodeInfo& node, const NodeView& view, uint32_t level) {
  const std::string number = std::to_string(node.id.value());
  if (view.live && view.condition.draining) {
    return "node " + number + " is being stopped: wait until it is back, or undrain it";
  }
  if (view.live && view.condition.feature_level >= level) return "";
  if (view.live) {
    return "node " + number + " still runs an older version: install the new one there, too, and " +
           "restart it";
  }
  if (node.removing) {
    return "node " + number +
           " is being removed: wait until `jangada cluster nodes` no longer lists it";
  }
  return "node " + number + " is down: start it with the new version, or remove it with `jangada " +
         "node remove " + number + "`";
}

}  // namespace

UpgradeView ExamineUpgrade(const ClusterMetadata& metadata,
                           const std::map<NodeId, NodeView>& nodes) {
  UpgradeView upgrade{.feature_level = metadata.feature_level, .next = 0, .hindrance = ""};
  uint32_t newest = 0;
  for (const auto& [id, node] : nodes) {
    if (node.live && metadata.FindNode(id) != nullptr) {
      newest = std::max(newest, node.condition.feature_level);
    }
  }
  if (newest <= metadata.feature_level) return upgrade;
  upgrade.next = newest;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.disk_id.IsZero()) continue;  // it never started: it has no program to go back to
    const auto view = nodes.find(id);
    const std::string one =
        HindranceBy(node, view == nodes.end() ? NodeView() : view->second, newest);
    if (one.empty()) continue;
    upgrade.hindrance += (upgrade.hindrance.empty() ? "" : "; ") + one;
  }
  return upgrade;
}

Error CannotFinalize(const UpgradeView& upgrade) {
  return {ErrorCode::kFailedPrecondition,
          "the upgrade cannot be finalized yet, and nothing was changed: " + upgrade.hindrance};
}

Error NeedsFeatureLevel(uint32_t needed, uint32_t present) {
  return {ErrorCode::kFailedPrecondition,
          "this needs feature level " + std::to_string(needed) +
              ", and the cluster still uses level " + std::to_string(present) +
              ", so that its nodes can go back to an older version: run `jangada cluster "
              "finalize-upgrade`, then try again"};
}

std::map<NodeId, NodeView> KnownNodes(const Liveness& liveness, NodeId self, int64_t now_us) {
  std::map<NodeId, NodeView> nodes = liveness.Nodes(now_us);
  nodes[self] = {.live = true, .condition = {.feature_level = kNewestFeatureLevel}};
  return nodes;
}

bool NeverHeldATopic(const ClusterMetadata& metadata) {
  return metadata.next_group == ClusterMetadata().next_group;
}

}  // namespace jangada::server
