// The causes that a client would meet although all nodes work together: what nodes say that they
// refuse or lack, addresses that do not lead to their node, and options that differ. None of these
// rules knows a single case, so what a newer node reports is shown too.
#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {
namespace {

/// Its report is of this cluster, and says how things are now.
bool Reports(const NodeFacts& node) {
  return node.report != nullptr && node.state != NodeState::kDataLost;
}

}  // namespace

void FindReportedTroubles(const Assessment& all, CauseList& causes) {
  // Nodes with the same trouble share a line, with the details of the first.
  std::map<std::tuple<std::string, std::string>, Finding> findings;
  for (const auto& [id, node] : all.nodes) {
    if (!Reports(node)) continue;
    const auto& troubles = node.report->troubles();
    const bool is_explained = causes.Names(id) || !causes.IsHealthy() || troubles.size() > 1;
    for (const v1::NodeReport::Trouble& trouble : troubles) {
      if (trouble.kind() == "errors_logged" && is_explained) continue;
      const Finding first{.kind = trouble.kind().c_str(),
                          .severity = trouble.severity(),
                          .what = "{nodes} {has|have} " + trouble.what(),
                          .impact = trouble.impact(),
                          .next = trouble.next()};
      Finding& finding =
          findings.try_emplace({trouble.kind(), trouble.what()}, first).first->second;
      finding.nodes.insert(id);
      finding.for_ms = std::max(finding.for_ms, trouble.for_ms());
    }
  }
  for (const auto& [key, finding] : findings) causes.Add(finding);
}

void FindBadListeners(const Assessment& all, CauseList& causes) {
  for (const auto& [id, node] : all.nodes) {
    if (node.probe == nullptr || !Reports(node) || node.state != NodeState::kUp ||
        node.condition->has_stopping_for_ms() || all.slow.Explains(id)) {
      continue;
    }
    for (const auto& [name, tried] : node.probe->listener_faults) {
      const bool is_named = name != "kafka" && name != "grpc" && name != "http";
      causes.Add({.kind = "listener_unusable",
                  .nodes = {id},
                  .what = "{nodes} sends the clients of its " +
                          (is_named ? "Kafka listener " + name : name + " listener") + " to " +
                          tried.address + ", which does not work",
                  .impact = tried.fault,
                  .next = "correct " + (is_named ? "kafka.listeners" : name + ".advertised") +
                          ", the firewall or the certificate; or if nodes cannot reach it by "
                          "design, add " +
                          name + " to status.external_listeners"});
    }
  }
}

void FindNodesBeyondCaller(const Assessment& all, CauseList& causes) {
  Finding finding{.kind = "client_port_unreachable",
                  .severity = v1::Cause::NOTICE,
                  .impact = Named({all.view.node_id()}) +
                            " reaches {it|them}, and forwards the records of gRPC clients",
                  .next =
                      "run commands for a single node, such as a drain, in the cluster's network, "
                      "or check grpc.advertised and the firewall"};
  std::vector<std::string> addresses;
  for (const auto& [id, node] : all.nodes) {
    if (node.probe == nullptr || node.state != NodeState::kUp || id == all.view.node_id()) continue;
    const v1::Reach direct = node.probe->caller_reach;
    const bool failed = direct == v1::REACH_SILENT || direct == v1::REACH_REFUSED;
    if (!failed || node.client_reach != v1::REACH_ANSWERED) continue;
    finding.nodes.insert(id);
    addresses.push_back(node.member->grpc_address());
  }
  finding.what = "this client cannot reach {nodes} at " + Listed(addresses);
  if (!finding.nodes.empty()) causes.Add(finding);
}

void FindDifferentOptions(const Assessment& all, CauseList& causes) {
  std::map<std::string, std::map<std::string, Nodes>> by_option_and_value;
  for (const auto& [id, node] : all.nodes) {
    if (!Reports(node)) continue;
    for (const auto& option : node.report->shared_options()) {
      by_option_and_value[option.first][option.second].insert(id);
    }
  }
  for (const auto& [option, by_value] : by_option_and_value) {
    if (by_value.size() < 2) continue;
    const auto usual =
        std::ranges::max_element(by_value, {}, [](const auto& one) { return one.second.size(); });
    Finding finding{
        .kind = "options_differ",
        .what = "{nodes} {differs|differ} from " + Named(usual->second) + " in " + option,
        .next = "give all nodes the same value, and restart those that change"};
    std::vector<std::string> values;
    for (const auto& [value, nodes] : by_value) {
      if (value != usual->first) finding.nodes.insert(nodes.begin(), nodes.end());
      if (!value.starts_with('#')) values.push_back(value + " on " + Named(nodes));
    }
    finding.impact = "what a client gets depends on the node that it asks";
    if (!values.empty()) finding.impact += " (" + Listed(std::move(values)) + ")";
    causes.Add(finding);
  }
}

}  // namespace jangada::diagnosis
