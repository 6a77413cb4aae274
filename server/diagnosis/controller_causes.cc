// What follows from who votes in the controller's group: whether one more failure would stop it.
#include <algorithm>
#include <map>
#include <string>

#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {
namespace {

/// With fewer racks no choice of voters survives the loss of each.
constexpr size_t kFewestRacks = 3;

/// As the controller's leader has them, if it has reported.
Nodes VotersOf(const Assessment& all) {
  const auto leader = all.nodes.find(all.view.controller());
  if (leader == all.nodes.end()) return {};
  const v1::NodeReport& report =
      leader->second.report != nullptr ? *leader->second.report : all.view;
  Nodes voters;
  for (const int32_t id : report.controller_voters()) {
    if (all.nodes.contains(id)) voters.insert(id);
  }
  return voters;
}

}  // namespace

std::string WithControllerRisk(const std::string& impact, const Nodes& absent,
                               const Assessment& all) {
  const Nodes voters = VotersOf(all);
  Nodes left = voters;
  std::erase_if(left, [&all](int32_t id) { return !all.nodes.at(id).takes_part; });
  const auto is_missed = [&](int32_t id) { return voters.contains(id) && !left.contains(id); };
  const bool is_bare_majority = left.size() == voters.size() / 2 + 1;
  if (!is_bare_majority || std::ranges::none_of(absent, is_missed)) return impact;
  const bool needs_every_node = left.size() == all.CountTakingPart();
  if (needs_every_node && impact.ends_with("if one more node fails")) {
    return impact + ", and so does the controller";
  }
  return impact + (impact.empty() ? "" : ", and ") + "the controller stops if one more " +
         (needs_every_node ? "node" : "of " + Named(left)) + " fails";
}

void FindControllerInOneRack(const Assessment& all, CauseList& causes) {
  const Nodes voters = VotersOf(all);
  std::map<std::string, Nodes> voters_by_rack;
  for (const auto& [id, node] : all.nodes) {
    if (node.member->rack().empty()) continue;
    Nodes& in_rack = voters_by_rack[node.member->rack()];
    if (voters.contains(id)) in_rack.insert(id);
  }
  if (voters.empty() || voters_by_rack.size() < kFewestRacks) return;
  for (const auto& [rack, in_rack] : voters_by_rack) {
    if (2 * in_rack.size() < voters.size()) continue;
    causes.Add({.kind = "controller_in_one_rack",
                .severity = v1::Cause::NOTICE,
                .nodes = in_rack,
                .what = "rack " + Shown(rack) + " has " + std::to_string(in_rack.size()) +
                        " of the controller's " + std::to_string(voters.size()) + " voters",
                .impact = "the controller stops if that rack is lost",
                .next = "add a node to another rack, and the voters spread by themselves"});
  }
}

}  // namespace jangada::diagnosis
