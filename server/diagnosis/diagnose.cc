#include "server/diagnosis/diagnose.h"

#include <algorithm>
#include <set>

#include "server/diagnosis/assessment.h"
#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {
namespace {

Finding NoCluster(const v1::NodeReport& view) {
  Finding finding{.kind = "no_cluster",
                  .severity = v1::Cause::CRITICAL,
                  .what = Named({view.node_id()}) + " has waited for its cluster",
                  .for_ms = view.uptime_ms(),
                  .next = "read its log, which says what it waits for"};
  for (const Member& member : view.members()) {
    if (!member.connected()) finding.nodes.insert(member.node_id());
  }
  if (finding.nodes.empty()) return finding;
  finding.impact = "it cannot reach seed {nodes}";
  finding.next = "start {it|them}, or correct cluster.seed_nodes";
  return finding;
}

std::string Summary(const Assessment& all, const v1::GetStatusResponse& status) {
  std::string text = "healthy";
  if (!status.healthy()) {
    text = status.causes(0).severity() == v1::Cause::CRITICAL ? "failing" : "degraded";
  }
  text += ": " + std::to_string(all.CountTakingPart()) + " of " +
          Counted(std::ssize(all.nodes), "{node|nodes} up");
  if (!status.has_partitions()) return text;
  const v1::PartitionCounts& counts = status.partitions();
  text += ", " + Counted(counts.total(), "{partition|partitions}");
  for (const auto& [count, state] : {std::pair{counts.without_leader(), "without a leader"},
                                     {counts.read_only(), "read-only"},
                                     {counts.short_of_replicas(), "short of replicas"},
                                     {counts.moving(), "moving"}}) {
    if (count > 0) text += ", " + Counted(count, state);
  }
  return text;
}

void AddNodes(const Assessment& all, v1::GetStatusResponse& status) {
  std::map<int32_t, int32_t> leaders, replicas;
  for (const PartitionFacts& facts : all.partitions) {
    const PartitionClass& partitions = *facts.partitions;
    if (facts.led) leaders[partitions.leader()] += partitions.count();
    for (const int32_t id : partitions.replicas()) replicas[id] += partitions.count();
  }
  for (const auto& [id, node] : all.nodes) {
    v1::NodeSummary& summary = *status.add_nodes();
    summary.set_node_id(id);
    summary.set_up(node.takes_part);
    summary.set_leaders(leaders[id]);
    summary.set_replicas(replicas[id]);
    summary.set_reported(node.report != nullptr && node.state != NodeState::kDataLost);
    if (!summary.reported()) continue;
    if (node.report->has_traffic()) *summary.mutable_traffic() = node.report->traffic();
    summary.set_scrubbed_at_ms(node.report->scrubbed_at_ms());
    summary.set_erased_before_ms(node.report->erased_before_ms());
    summary.set_repaired_entries(node.report->repaired_entries());
  }
}

void AddLagCoverage(const Assessment& all, v1::GetStatusResponse& status) {
  std::set<int32_t> measured;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    if (!node.report->has_lag_coverage()) return;  // it was not asked about groups
    const v1::NodeReport::LagCoverage& coverage = node.report->lag_coverage();
    measured.insert(coverage.measured().begin(), coverage.measured().end());
    if (coverage.more_groups()) status.set_more_groups(true);
  }
  status.set_groups_unmeasured(std::ssize(measured) < all.view.lag_coverage().partitions());
}

void AddGroups(const Assessment& all, v1::GetStatusResponse& status) {
  // For some seconds after its coordinator has changed, two nodes report a group.
  std::map<std::string, const v1::GroupLag*> by_name;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    for (const v1::GroupLag& group : node.report->groups()) by_name[group.group()] = &group;
  }
  for (const auto& [name, group] : by_name) *status.add_groups() = *group;
}

}  // namespace

v1::GetStatusResponse Diagnose(const Evidence& evidence) {
  const v1::NodeReport& view = evidence.view;
  const Assessment all = Assess(evidence);
  CauseList causes(evidence.now_ms, evidence.utc_offset_minutes);
  if (view.bootstrapping() || view.members().empty()) {
    causes.Add(NoCluster(view));
  } else {
    FindSecondClusters(all, causes);
    FindNodeCauses(all, causes);
    FindClusterCauses(all, causes);
    FindTransactionCauses(all, causes);
    FindCompactionCauses(all, causes);
    FindGroupCauses(all, causes);
    FindQueueCauses(all, causes);
    FindMirrorCauses(all, causes);
    FindQuotaCauses(all, causes);
    FindUnmatchedRules(evidence, causes);
    FindOnlySeedNodes(all, causes);
    FindNodesBeyondCaller(all, causes);
  }
  v1::GetStatusResponse status = causes.ToResponse();
  status.set_cluster_id(view.cluster_id());
  status.set_answered_by(view.node_id());
  status.set_controller(view.controller());
  if (view.partitions_known()) *status.mutable_partitions() = all.Counts();
  status.set_summary(Summary(all, status));
  AddNodes(all, status);
  AddGroups(all, status);
  AddLagCoverage(all, status);
  return status;
}

v1::GetStatusResponse DiagnoseSilence(const std::map<std::string, v1::Reach>& addresses,
                                      int64_t now_ms) {
  std::vector<std::string> refused, silent, details, steps;
  for (const auto& [address, reach] : addresses) {
    (reach == v1::REACH_REFUSED ? refused : silent).push_back(address);
  }
  Finding finding{.kind = "no_answer", .severity = v1::Cause::CRITICAL, .what = "no node answers"};
  if (!refused.empty()) {
    details.push_back("nothing listens at " + Listed(refused));
    steps.emplace_back("start the nodes");
  }
  if (!silent.empty()) {
    details.push_back("no node's reply comes from " + Listed(silent));
    steps.emplace_back("check the machines, the network and that these are gRPC ports");
  }
  finding.impact = Listed(details);
  finding.next = Listed(steps) + ", or name others with -b";
  CauseList causes(now_ms, std::nullopt);
  causes.Add(finding);
  v1::GetStatusResponse status = causes.ToResponse();
  status.set_summary("failing: no node answers");
  return status;
}

v1::PartitionCounts CountPartitions(const v1::NodeReport& view) {
  const Evidence evidence{.view = view};
  return Assess(evidence).Counts();
}

}  // namespace jangada::diagnosis
