// The cause that names the clients who are over their quotas: one line for those that produce, and
// one for those that fetch.
#include <algorithm>
#include <string>
#include <vector>

#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {
namespace {

/// "user alice with client id loader (5,000,000 bytes/s)"
std::string ThrottledName(const v1::NodeReport::Throttled& one) {
  const auto name = [](const std::string& text) { return text.empty() ? "\"\"" : Shown(text); };
  std::string text;
  if (one.has_user()) text = "user " + name(one.user());
  if (one.has_user() && one.has_client_id()) text += " with ";
  if (one.has_client_id()) text += "client id " + name(one.client_id());
  return text + " (" + Counted(one.bytes_per_second(), "bytes/s") + ")";
}

void FindThrottled(const Assessment& all, bool fetching, CauseList& causes) {
  Finding finding{.kind = "clients_throttled",
                  .severity = v1::Cause::NOTICE,
                  .what = std::string("{nodes} {has|have} been slowing down ") +
                          (fetching ? "consumers" : "producers") + " over their quota",
                  .next = "if they need more, raise it: jangada quota set"};
  std::vector<std::string> names;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    for (const v1::NodeReport::Throttled& one : node.report->throttled()) {
      if (one.fetching() != fetching) continue;
      finding.nodes.insert(id);
      finding.for_ms = std::max(finding.for_ms, one.for_ms());
      std::string name = ThrottledName(one);
      if (std::ranges::find(names, name) == names.end()) names.push_back(std::move(name));
    }
  }
  if (names.empty()) return;
  finding.impact = Listed(std::move(names));
  causes.Add(finding);
}

}  // namespace

void FindQuotaCauses(const Assessment& all, CauseList& causes) {
  FindThrottled(all, /*fetching=*/false, causes);
  FindThrottled(all, /*fetching=*/true, causes);
}

}  // namespace jangada::diagnosis
