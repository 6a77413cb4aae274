#include "server/diagnosis/assessment.h"

#include <algorithm>

namespace jangada::diagnosis {
namespace {

/// A process this young may not have met the others yet.
constexpr int64_t kStartingMs = 10'000;
/// Nodes notice a silence up to a second apart; after this long, one that still hears the node
/// really does.
constexpr int64_t kAllHaveNoticedMs = 6'000;

bool IsYoung(const NodeFacts& node) {
  return node.report != nullptr && node.report->uptime_ms() < kStartingMs;
}

bool IsOfAnotherCluster(const v1::NodeReport& report, const v1::NodeReport& view) {
  if (report.bootstrapping()) return !view.cluster_id().empty() || view.restarted();
  return !report.cluster_id().empty() && !view.cluster_id().empty() &&
         report.cluster_id() != view.cluster_id();
}

NodeFacts FactsOf(const Member& member, const Evidence& evidence) {
  NodeFacts node{.member = &member, .condition = &member};
  if (const auto found = evidence.probes.find(member.node_id()); found != evidence.probes.end()) {
    const Probe& probe = found->second;
    node.reach = std::max(probe.reach, probe.caller_reach);
    const bool can_forward = probe.reach == v1::REACH_ANSWERED && probe.report.has_value();
    node.client_reach = can_forward || probe.caller_reach == v1::REACH_UNSPECIFIED
                            ? probe.reach
                            : probe.caller_reach;
    node.probe = &probe;
    if (probe.report) node.report = &*probe.report;
  }
  if (member.node_id() == evidence.view.node_id()) {
    node.reach = node.client_reach = v1::REACH_ANSWERED;
    node.report = &evidence.view;
  }
  return node;
}

/// Notes at each node what `report` says of it.
void Consult(const v1::NodeReport& report, Assessment& all) {
  for (const Member& member : report.members()) {
    const auto found = all.nodes.find(member.node_id());
    if (found == all.nodes.end()) continue;
    NodeFacts& node = found->second;
    if (member.node_id() == report.node_id()) {
      node.condition = &member;
    } else if (!member.has_unheard_for_ms()) {
      node.heard = true;
    } else if (member.unheard_for_ms() > node.unheard_for_ms) {
      node.unheard_for_ms = member.unheard_for_ms();
      node.never_heard = member.never_heard();
    }
    if (member.has_empty_disk_for_ms()) node.state = NodeState::kDataLost;
  }
}

/// Apart from the links between nodes.
NodeState StateOf(const NodeFacts& node, const v1::NodeReport& view) {
  if (node.member->has_unregistered_for_ms()) return NodeState::kUnregistered;
  // A process that has just ended counts as heard for another second.
  const bool missed = node.member->has_unheard_for_ms() || !node.member->connected();
  if (node.report != nullptr && node.report != &view && IsOfAnotherCluster(*node.report, view)) {
    return NodeState::kDataLost;
  }
  if (node.state == NodeState::kDataLost && missed && node.report == nullptr) return node.state;
  if (node.report != nullptr && node.report->has_thread_hung_for_ms()) return NodeState::kHung;
  if (missed && !node.heard && node.probe != nullptr && !node.probe->tls_fault.empty()) {
    return NodeState::kOtherTls;
  }
  if (node.reach == v1::REACH_ANSWERED) return NodeState::kUp;
  if (node.heard && node.unheard_for_ms > kAllHaveNoticedMs) return NodeState::kUp;
  if (node.reach == v1::REACH_REFUSED && missed) return NodeState::kDown;
  const bool unheard = node.member->has_unheard_for_ms() || node.unheard_for_ms != kUnknownAge;
  return unheard ? NodeState::kSilent : NodeState::kUp;
}

void FindBrokenLinks(Assessment& all) {
  const Nodes running = all.NodesIn(NodeState::kUp);
  for (const int32_t id : running) {
    NodeFacts& node = all.nodes.at(id);
    if (node.report == nullptr) continue;
    for (const Member& member : node.report->members()) {
      const int32_t other_id = member.node_id();
      if (!member.has_unheard_for_ms() || !running.contains(other_id)) continue;
      NodeFacts& other = all.nodes.at(other_id);
      if (IsYoung(node) || IsYoung(other)) {
        const bool is_younger = IsYoung(node) && (!IsYoung(other) || node.report->uptime_ms() <
                                                                         other.report->uptime_ms());
        (is_younger ? node : other).state = NodeState::kStarting;
        continue;
      }
      int64_t& age = all.broken_links.emplace(std::minmax(id, other_id), kUnknownAge).first->second;
      age = std::max(age, member.unheard_for_ms());
    }
  }
}

/// The nodes of `rest` to which working links lead from `first`; they leave `rest`.
Nodes TakeConnected(int32_t first, Nodes& rest, const Assessment& all) {
  std::vector<int32_t> found = {first};
  rest.erase(first);
  for (size_t i = 0; i < found.size(); ++i) {
    const int32_t from = found[i];
    for (const int32_t to : Nodes(rest)) {
      const bool known = all.nodes.at(from).report != nullptr || all.nodes.at(to).report != nullptr;
      if (!known || all.broken_links.contains(std::minmax(from, to))) continue;
      found.push_back(to);
      rest.erase(to);
    }
  }
  return {found.begin(), found.end()};
}

/// The nodes outside the largest connected part are cut off; all are where each is alone.
void FindCutOff(Assessment& all) {
  if (all.broken_links.empty()) return;
  Nodes rest = all.NodesIn(NodeState::kUp);
  Nodes largest;
  while (!rest.empty()) {
    Nodes part = TakeConnected(*rest.begin(), rest, all);
    if (part.size() > std::max<size_t>(largest.size(), 1)) largest = std::move(part);
  }
  for (const int32_t id : all.NodesIn(NodeState::kUp)) {
    if (!largest.contains(id)) all.nodes.at(id).state = NodeState::kCutOff;
  }
}

std::map<int32_t, const v1::NodeReport*> ReportsOfNodesUp(const Assessment& all) {
  std::map<int32_t, const v1::NodeReport*> reports;
  for (const auto& [id, node] : all.nodes) {
    if (node.state == NodeState::kUp && node.report != nullptr) reports[id] = node.report;
  }
  return reports;
}

PartitionFacts FactsOf(const PartitionClass& partitions, const Assessment& all) {
  const auto takes_part = [&](int32_t id) {
    return all.nodes.contains(id) && all.nodes.at(id).takes_part;
  };
  const auto is_full = [&](int32_t id) {
    return all.nodes.at(id).condition->has_disk_full_for_ms();
  };
  int voting = 0, writing = 0, in_sync = 0;
  for (const int32_t id : partitions.replicas()) {
    if (!takes_part(id) || std::ranges::count(partitions.damaged(), id) > 0) continue;
    const bool lags = std::ranges::count(partitions.lagging(), id) > 0;
    ++voting;
    if (!lags || !is_full(id)) ++writing;
    // During a move the replica that leaves stands in for the one that is being filled.
    if (!lags || partitions.moving()) ++in_sync;
  }
  const int majority = partitions.replicas_size() / 2 + 1;
  PartitionFacts facts{.partitions = &partitions, .has_majority = voting >= majority};
  facts.led = takes_part(partitions.leader()) && (facts.has_majority || partitions.moving());
  if (!facts.led) return facts;
  facts.read_only = is_full(partitions.leader()) || (writing < majority && !partitions.moving());
  facts.short_of_replicas = in_sync < partitions.replication_factor();
  facts.at_risk = facts.short_of_replicas && in_sync <= majority;
  return facts;
}

}  // namespace

Nodes Assessment::NodesIn(NodeState state) const {
  Nodes found;
  for (const auto& [id, node] : nodes) {
    if (node.state == state) found.insert(id);
  }
  return found;
}

size_t Assessment::CountTakingPart() const {
  return static_cast<size_t>(
      std::ranges::count_if(nodes, [](const auto& node) { return node.second.takes_part; }));
}

bool Assessment::HasMajority() const {
  const auto& voters = view.controller_voters();
  if (voters.empty()) return 2 * CountTakingPart() > nodes.size();
  const auto takes_part = [this](int32_t id) {
    return nodes.contains(id) && nodes.at(id).takes_part;
  };
  return 2 * std::ranges::count_if(voters, takes_part) > voters.size();
}

v1::PartitionCounts Assessment::Counts() const {
  v1::PartitionCounts counts;
  for (const PartitionFacts& facts : partitions) {
    const int32_t count = facts.partitions->count();
    counts.set_total(counts.total() + count);
    if (!facts.led) counts.set_without_leader(counts.without_leader() + count);
    if (facts.read_only) counts.set_read_only(counts.read_only() + count);
    if (facts.short_of_replicas) counts.set_short_of_replicas(counts.short_of_replicas() + count);
    if (facts.at_risk) counts.set_at_risk(counts.at_risk() + count);
    if (facts.led && facts.partitions->moving()) counts.set_moving(counts.moving() + count);
  }
  return counts;
}

Assessment Assess(const Evidence& evidence) {
  Assessment all{.view = evidence.view};
  for (const Member& member : all.view.members()) {
    all.nodes[member.node_id()] = FactsOf(member, evidence);
  }
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr) continue;
    // A node that hangs reports what it heard long ago.
    const bool credible =
        !IsOfAnotherCluster(*node.report, all.view) && !node.report->has_thread_hung_for_ms();
    if (credible || node.report == &all.view) Consult(*node.report, all);
  }
  for (auto& [id, node] : all.nodes) node.state = StateOf(node, all.view);
  FindBrokenLinks(all);
  FindCutOff(all);
  for (auto& [id, node] : all.nodes) {
    node.takes_part = (node.state == NodeState::kUp || node.state == NodeState::kStarting) &&
                      !node.condition->has_disk_hung_for_ms();
  }
  all.slow = FindSlowness(ReportsOfNodesUp(all));
  for (const PartitionClass& partitions : all.view.partitions()) {
    all.partitions.push_back(FactsOf(partitions, all));
  }
  return all;
}

}  // namespace jangada::diagnosis
