// The causes that concern which cluster a node belongs to: another cluster at a member's address,
// and the options that would found one.
#include <string>

#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {

void FindSecondClusters(const Assessment& all, CauseList& causes) {
  const std::string& ours = all.view.cluster_id();
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr) continue;
    const std::string& theirs = node.report->cluster_id();
    if (ours.empty() || theirs.empty() || theirs == ours) continue;
    causes.Add({.kind = "second_cluster",
                .severity = v1::Cause::CRITICAL,
                .nodes = {id},
                .what = "{nodes} of cluster " + ours + " answers at " +
                        node.member->grpc_address() + " for cluster " + Shown(theirs),
                .impact = "clients that reach it are refused, or read and write in that cluster",
                .next = "stop it before you remove it, and keep its data if it has taken records "
                        "(docs/internals/rare-cases.md)"});
  }
}

void FindOnlySeedNodes(const Assessment& all, CauseList& causes) {
  Finding finding{
      .kind = "only_seed_node",
      .severity = v1::Cause::NOTICE,
      .what = "{nodes} {has|have} no other node in cluster.seed_nodes",
      .impact = "after a lost disk {it|they} may found a second cluster",
      .next = "add cluster.founded: true to {its|their} configuration, and restart {it|them}"};
  for (const auto& [id, node] : all.nodes) {
    if (node.report != nullptr && node.state == NodeState::kUp &&
        node.report->is_only_seed_node()) {
      finding.nodes.insert(id);
    }
  }
  if (all.nodes.size() > 1 && !finding.nodes.empty()) causes.Add(finding);
}

}  // namespace jangada::diagnosis
