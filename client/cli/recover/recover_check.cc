#include "client/cli/recover/recover_check.h"

#include <map>
#include <utility>

#include "client/cli/output/output.h"
#include "client/cli/recover/recover_plan.h"

namespace jangada::client {
namespace {

constexpr int64_t kCheckStepMs = 60'000;
/// Repairs that make no progress for so long have no copy to take. A replica asks again every 2 s.
constexpr int64_t kRepairPatienceUs = 3'000'000;
constexpr int64_t kLookAtCheckEveryUs = 200'000;

using Surveys = std::vector<v1::SurveyResponse>;

Error Interrupted() { return {ErrorCode::kInternal, "interrupted; nothing was changed"}; }

Status CheckCopy(RecoveryCalls* calls, const std::string& address,
                 const v1::SurveyedReplica& replica, const StopSignal& stop) {
  v1::CheckReplicaRequest request;
  request.set_group_id(replica.group_id());
  request.set_last_index(replica.last().index());
  do {
    TRY_ASSIGN(const uint64_t next, calls->CheckReplica(address, request, kCheckStepMs));
    if (stop.requested()) return Interrupted();
    request.set_first_index(next);
  } while (request.first_index() != 0);
  return {};
}

uint64_t DamagedEntries(const Surveys& surveys) {
  uint64_t entries = 0;
  for (const v1::SurveyResponse& survey : surveys) {
    for (const v1::SurveyedReplica& replica : survey.replicas()) {
      entries += replica.damaged_entries();
    }
  }
  return entries;
}

Result<Surveys> AwaitRepairs(Surveyor* surveyor, const std::vector<std::string>& addresses,
                             const StopSignal& stop) {
  uint64_t before = 0;
  int64_t progressed_us = 0;
  while (true) {
    TRY_ASSIGN(Surveys surveys, surveyor->Survey(addresses));
    const uint64_t damaged = DamagedEntries(surveys);
    if (std::exchange(before, damaged) != damaged) progressed_us = NowUs();
    if (damaged == 0 || NowUs() - progressed_us > kRepairPatienceUs) return surveys;
    if (!stop.WaitFor(kLookAtCheckEveryUs)) return Interrupted();
  }
}

}  // namespace

Result<Surveys> CheckCopies(RecoveryCalls* calls, Surveyor* surveyor, const v1::RecoveryPlan& draft,
                            const Surveys& surveys, const StopSignal& stop,
                            const std::function<void(const std::string&)>& show) {
  std::map<uint64_t, const v1::PlannedGroup*> continued;
  for (const v1::PlannedGroup& group : draft.groups()) {
    if (group.fate() == v1::GROUP_CONTINUES) continued[group.group_id()] = &group;
  }
  if (continued.empty()) return surveys;
  std::vector<std::string> addresses;
  for (const v1::PlannedNode& node : draft.nodes()) {
    if (node.gone()) continue;
    addresses.push_back(node.grpc_address());
    for (const v1::SurveyResponse& survey : surveys) {
      if (survey.node_id() != node.node_id()) continue;
      for (const v1::SurveyedReplica& replica : survey.replicas()) {
        if (!continued.contains(replica.group_id())) continue;
        const std::string name = "the copy of " + NameOf(*continued.at(replica.group_id())) +
                                 " on node " + std::to_string(node.node_id());
        show("reading " + name);
        const Status checked = CheckCopy(calls, node.grpc_address(), replica, stop);
        if (checked.ok()) continue;
        return Error{checked.error().code, "cannot read " + name + ": " + checked.error().message};
      }
    }
  }
  return AwaitRepairs(surveyor, addresses, stop);
}

}  // namespace jangada::client
