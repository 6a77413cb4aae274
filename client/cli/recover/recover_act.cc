#include "client/cli/recover/recover_act.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "client/cli/output/node_name.h"
#include "client/cli/output/output.h"
#include "client/cli/parser/values.h"
#include "client/cli/recover/recover_group.h"
#include "client/cli/recover/recover_plan.h"
#include "client/cli/recover/recover_steps.h"
#include "client/cli/stop_signal.h"
#include "client/wire/cluster_id.h"

namespace jangada::client {
namespace {

constexpr int64_t kLookAtStepEveryUs = 100'000;
constexpr std::string_view kCoordinatorsTopic = "__transaction_state";
constexpr std::string_view kGroupsTopic = "__consumer_offsets";

Error NotAsPlanned(const std::string& sentence) {
  return {ErrorCode::kFailedPrecondition, sentence + ": make a new plan"};
}

bool MayLoseReadRecords(const v1::PlannedGroup& group) {
  return group.fate() == v1::GROUP_CONTINUES && group.group_id() != 0 && group.may_lack_records();
}

bool HasCommittedBeyond(const std::vector<v1::SurveyResponse>& surveys,
                        const std::map<TopicPartition, int64_t>& ends) {
  for (const v1::SurveyResponse& survey : surveys) {
    for (const v1::CommittedOffset& committed : survey.committed()) {
      const auto end = ends.find({committed.topic(), committed.partition()});
      if (end != ends.end() && committed.offset() > end->second) return true;
    }
  }
  return false;
}

}  // namespace

Recoverer::Content Recoverer::ContentOf(const v1::PlannedGroup& group) {
  if (group.group_id() == 0) return Content::kMetadata;
  if (group.topic() == kCoordinatorsTopic) return Content::kTransactions;
  return group.topic() == kGroupsTopic ? Content::kGroups : Content::kRecords;
}

const std::string& Recoverer::AddressOf(int32_t node) const {
  static const std::string kNowhere;
  for (const v1::PlannedNode& planned : plan_.nodes()) {
    if (planned.node_id() == node) return planned.grpc_address();
  }
  return kNowhere;
}

bool Recoverer::IsGone(int32_t node) const {
  return std::any_of(plan_.nodes().begin(), plan_.nodes().end(), [node](const auto& planned) {
    return planned.node_id() == node && planned.gone();
  });
}

Status Recoverer::Persist(const std::function<Status()>& step) const {
  const StopSignal stop;
  const int64_t give_up_us = NowUs() + to_.patience_us;
  for (;;) {
    const Status status = step();
    if (!MayPass(status) || NowUs() >= give_up_us) return status;
    if (!stop.WaitFor(kLookAtStepEveryUs)) {
      return Error{ErrorCode::kInternal, "interrupted: give the same plan again to continue"};
    }
  }
}

void Recoverer::Warn(const std::string& line) {
  to_.say(line);
  warnings_.push_back(line);
}

Result<Recoverer::Surveys> Recoverer::Look() {
  std::vector<std::string> addresses;
  for (const v1::PlannedNode& node : plan_.nodes()) {
    if (!node.grpc_address().empty()) addresses.push_back(node.grpc_address());
  }
  return surveyor_.Survey(addresses);
}

Status Recoverer::CheckNodes(const Surveys& surveys) const {
  std::vector<const v1::SurveyResponse*> left;
  for (const v1::PlannedNode& node : plan_.nodes()) {
    const auto found = std::find_if(surveys.begin(), surveys.end(), [&](const auto& survey) {
      return survey.node_id() == node.node_id() && survey.disk_id() == node.disk_id();
    });
    const std::string name = Name(node.node_id());
    const bool answers = found != surveys.end();
    if (answers && node.gone()) {
      return NotAsPlanned(name + " answers, with the disk that the plan lists as lost");
    }
    if (!answers && !node.gone()) {
      return NotAsPlanned(name + " does not answer, and the plan needs it");
    }
    if (!answers) continue;
    if (found->cluster_id() != kUnknownClusterId && found->cluster_id() != plan_.cluster_id()) {
      return NotAsPlanned(name + " belongs to another cluster than the plan");
    }
    left.push_back(&*found);
  }
  for (const v1::SurveyResponse* survey : left) {
    for (const int32_t heard : survey->heard()) {
      if (!IsGone(heard)) continue;
      return NotAsPlanned(Name(survey->node_id()) + " heard from " + Name(heard) +
                          " in the last seconds, which the plan lists as lost");
    }
  }
  return {};
}

Status Recoverer::Continue(const v1::PlannedGroup& group, int64_t begin_at) {
  v1::ContinueAloneRequest request;
  request.set_group_id(group.group_id());
  *request.mutable_last() = group.last();
  request.set_term(group.term());
  const bool anew = group.fate() == v1::GROUP_BEGINS_ANEW;
  if (anew) request.set_begin_at(begin_at);
  TRY(Persist(
      [&] { return to_.calls.ContinueAlone(AddressOf(group.node_id()), request, kStepMs); }));
  const std::string node = Name(group.node_id());
  to_.say(NameOf(group) +
          (anew ? " restarts empty on " + node + ", at offset " + std::to_string(begin_at)
                : " continues from the copy on " + node));
  return {};
}

/// The controller adds replicas by itself as soon as there are nodes for them. So whoever repeats
/// a plan finds others than it says; only those on lost disks must be gone. A group that goes on
/// already loses them before the nodes are removed.
Status Recoverer::Place(const v1::PlannedGroup& group) {
  v1::PlaceReplicasRequest request;
  request.set_group_id(group.group_id());
  request.set_revision(group.revision());
  *request.mutable_replicas() = group.replicas();
  return Persist([&]() -> Status {
    if (!controller_.empty()) {
      const Status placed = to_.calls.PlaceReplicas(controller_, request, kStepMs);
      const bool changed = !placed.ok() && placed.error().code == ErrorCode::kFailedPrecondition;
      if (!changed && !MayPass(placed)) return placed;
      if (changed) {
        return group.fate() == v1::GROUP_CONTINUES || HasNobodyLost(group) ? Status() : placed;
      }
    }
    TRY_ASSIGN(const Surveys surveys, Look());
    const v1::SurveyResponse* leader = LeaderAmong(surveys);
    controller_ = leader == nullptr ? "" : AddressOf(leader->node_id());
    return Error{ErrorCode::kUnavailable, "the controller has no leader yet"};
  });
}

bool Recoverer::HasNobodyLost(const v1::PlannedGroup& group) {
  const Result<Surveys> surveys = Look();
  const v1::SurveyResponse* leader = surveys.ok() ? LeaderAmong(*surveys) : nullptr;
  if (leader == nullptr) return false;
  for (const v1::SurveyedPartition& partition : leader->partitions()) {
    if (partition.group_id() != group.group_id()) continue;
    const auto& replicas = partition.replicas();
    return std::none_of(replicas.begin(), replicas.end(), [&](int32_t n) { return IsGone(n); });
  }
  return false;
}

Status Recoverer::ContinuePartitions(Content content) {
  for (const v1::PlannedGroup& group : plan_.groups()) {
    if (group.fate() != v1::GROUP_CONTINUES || ContentOf(group) != content) continue;
    TRY(Continue(group, 0));
    TRY(Place(group));
  }
  return {};
}

/// A coordinator that cannot be asked must not keep the partitions down, so the recovery goes on,
/// and fails at its end.
Status Recoverer::AbortTransactionsAtRisk() {
  v1::AbortTransactionsRequest request;
  std::set<uint64_t> done;
  for (const v1::PlannedGroup& group : plan_.groups()) {
    if (group.group_id() == 0) continue;
    if (group.may_lack_records()) request.add_participant_group_ids(group.group_id());
    if (group.fate() != v1::GROUP_CONTINUES) done.insert(group.group_id());  // it knows none
  }
  if (request.participant_group_ids().empty()) return {};
  Status asked;
  const Status waited = Persist([&] {
    asked = AbortAtCoordinators(request, &done);
    return MayPass(asked) ? asked : Status();
  });
  if (!waited.ok() && !MayPass(waited)) return waited;  // interrupted
  if (!asked.ok()) {
    leaves_clients_at_risk_ = true;
    Warn("open transactions may have lost records, and could not be aborted (" +
         asked.error().message + "): restart the transactional producers");
  }
  return {};
}

Status Recoverer::AbortAtCoordinators(v1::AbortTransactionsRequest request,
                                      std::set<uint64_t>* done) {
  TRY_ASSIGN(const Surveys surveys, Look());
  const v1::SurveyResponse* controller = LeaderAmong(surveys);
  if (controller == nullptr) return Error{ErrorCode::kUnavailable, "the controller has no leader"};
  Status outcome;
  for (const v1::SurveyedPartition& partition : controller->partitions()) {
    if (partition.topic() != kCoordinatorsTopic || done->contains(partition.group_id())) continue;
    const std::string name = partition.topic() + "/" + std::to_string(partition.partition());
    const v1::SurveyResponse* leader = LeaderAmong(surveys, partition.group_id());
    request.set_coordinator_group_id(partition.group_id());
    const Result<uint64_t> aborted =
        leader == nullptr
            ? Error{ErrorCode::kUnavailable, name + " has no leader"}
            : to_.calls.AbortTransactions(AddressOf(leader->node_id()), request, kStepMs);
    if (!aborted.ok()) {
      if (!MayPass(outcome)) outcome = aborted.error();
      continue;
    }
    done->insert(partition.group_id());
    if (*aborted == 0) continue;
    to_.say("open transactions that may have lost records are aborted: " +
            std::to_string(*aborted) + " in " + name);
  }
  return outcome;
}

/// Consumers that were stopped while their coordinator was down could not leave, so this waits
/// until their sessions end. A group that cannot be moved must not keep the partitions down for
/// longer, so the recovery goes on, and fails at its end.
Status Recoverer::RewindGroupsAtRisk() {
  if (std::ranges::none_of(plan_.groups(), MayLoseReadRecords)) return {};
  Status asked;
  bool told = false;
  const Status waited = Persist([&] {
    asked = RewindGroups();
    const bool waits = MayPass(asked) && asked.error().reason == ErrorReason::kGroupHasMembers;
    if (waits && !std::exchange(told, true)) {
      to_.say("waiting for the sessions of consumers to end: " + asked.error().message);
    }
    return MayPass(asked) ? asked : Status();
  });
  if (!waited.ok() && !MayPass(waited)) return waited;  // interrupted
  if (!asked.ok()) {
    leaves_clients_at_risk_ = true;
    Warn("groups may have read lost records, and could not be moved back (" +
         asked.error().message +
         "): stop their members, and use `jangada group reset-offsets` on each offset that lies "
         "beyond KEPT, or they skip new records");
  }
  return {};
}

/// Only in partitions that are still down: where one went on before an interruption, a group may
/// have read new records since.
Status Recoverer::RewindGroups() {
  // A node lists its groups once it has loaded them, so its survey is complete afterwards.
  TRY_ASSIGN(const GroupListView list, to_.client.ListGroups(kStepMs));
  TRY_ASSIGN(const Surveys surveys, Look());
  std::map<TopicPartition, int64_t> ends;
  for (const v1::PlannedGroup& group : plan_.groups()) {
    if (!MayLoseReadRecords(group) || LeaderAmong(surveys, group.group_id()) != nullptr) continue;
    ends[{group.topic(), group.partition()}] = group.end_offset();
  }
  if (ends.empty()) return {};
  const bool any_is_beyond = HasCommittedBeyond(surveys, ends);
  std::optional<Error> failed;  // names every group
  for (const GroupEntry& entry : list.groups) {
    if (!any_is_beyond && !HasMembers(entry)) continue;
    const Status moved = RewindGroup(to_.client, entry, ends, to_.say);
    if (moved.ok()) continue;
    if (failed) {
      failed->message += "; " + moved.error().message;
      if (MayPass(moved)) failed->code = moved.error().code;
    } else {
      failed = moved.error();
    }
  }
  if (failed) return *failed;
  for (const int32_t node : list.unanswered) {
    if (!IsGone(node))
      return Error{ErrorCode::kUnavailable, Name(node) + " does not list all its groups"};
  }
  return {};
}

/// Until everybody who was told to go on does.
Status Recoverer::AwaitLeaders(v1::GroupFate fate, Content last) {
  return Persist([&]() -> Status {
    TRY_ASSIGN(const Surveys surveys, Look());
    std::set<uint64_t> led;
    for (const v1::SurveyResponse& survey : surveys) {
      for (const v1::SurveyedReplica& replica : survey.replicas()) {
        if (replica.leads()) led.insert(replica.group_id());
      }
    }
    for (const v1::PlannedGroup& group : plan_.groups()) {
      if (group.fate() != fate || ContentOf(group) > last) continue;
      if (led.contains(group.group_id())) continue;
      return Error{ErrorCode::kUnavailable, NameOf(group) +
                                                " has no leader yet: give the same plan again, or "
                                                "make a new one if more nodes have been lost"};
    }
    return {};
  });
}

/// What groups committed may be more than the plan knew, now that all of them are there again.
Result<int64_t> Recoverer::BeginOf(const v1::PlannedGroup& group) {
  TRY_ASSIGN(const Surveys surveys, Look());
  int64_t begin = group.end_offset();
  for (const v1::SurveyResponse& survey : surveys) {
    for (const v1::CommittedOffset& committed : survey.committed()) {
      const bool same =
          committed.topic() == group.topic() && committed.partition() == group.partition();
      if (same) begin = std::max(begin, committed.offset());
    }
  }
  return begin;
}

/// An empty node under a lost id counts as up for a moment when it connects, so the controller may
/// have given it replicas again. A partition that has a leader although its other replicas are no
/// majority has not made those voters, and they would hold up every removal.
Status Recoverer::DropLostReplicas() {
  TRY_ASSIGN(const Surveys surveys, Look());
  const v1::SurveyResponse* controller = LeaderAmong(surveys);
  if (controller == nullptr) return Error{ErrorCode::kUnavailable, "the controller has no leader"};
  for (const v1::SurveyedPartition& partition : controller->partitions()) {
    v1::PlaceReplicasRequest request;
    request.set_group_id(partition.group_id());
    request.set_revision(partition.revision());
    for (const int32_t node : partition.replicas()) {
      if (!IsGone(node)) request.add_replicas(node);
    }
    if (request.replicas().empty() || 2 * request.replicas_size() > partition.replicas_size() ||
        LeaderAmong(surveys, partition.group_id()) == nullptr) {
      continue;
    }
    TRY(to_.calls.PlaceReplicas(AddressOf(controller->node_id()), request, kStepMs));
  }
  return {};
}

/// Whether its lost disk still has the id. An empty node may take the id as soon as it is free,
/// even before the removal is answered, and a removal would then hit that node.
Result<bool> Recoverer::IsMember(const v1::PlannedNode& lost) {
  TRY_ASSIGN(const Surveys surveys, Look());
  const v1::SurveyResponse* controller = LeaderAmong(surveys);
  if (controller == nullptr) return Error{ErrorCode::kUnavailable, "the controller has no leader"};
  return std::ranges::any_of(controller->nodes(), [&lost](const v1::SurveyedNode& node) {
    return node.node_id() == lost.node_id() && node.disk_id() == lost.disk_id();
  });
}

/// By the ordinary request, which also says why it is not possible. A node that holds what is lost
/// and was not given up can't go yet.
Status Recoverer::RemoveNodes() {
  std::map<int32_t, std::string> held;
  for (const v1::PlannedGroup& group : plan_.groups()) {
    if (group.fate() != v1::GROUP_LOST) continue;
    for (const int32_t node : group.replicas()) held.emplace(node, NameOf(group));
  }
  Status outcome;
  for (const v1::PlannedNode& node : plan_.nodes()) {
    if (!node.remove()) continue;
    const std::string name = Name(node.node_id());
    if (const auto found = held.find(node.node_id()); found != held.end()) {
      outcome = Error{ErrorCode::kFailedPrecondition,
                      "all else is done, but " + name + " is still a member, for " + found->second +
                          " was there alone and is not given up: never start its old disk, and "
                          "make a new plan with --give-up"};
      continue;
    }
    const Status removed = Persist([&]() -> Status {
      TRY_ASSIGN(const bool is_member, IsMember(node));
      if (!is_member) return {};
      const Status status = to_.client.RemoveNode(node.node_id(), kStepMs);
      if (!status.ok() && status.error().code == ErrorCode::kNotFound) return {};
      // Who leads what is told around within a second or so.
      if (!status.ok() && status.error().code == ErrorCode::kFailedPrecondition) {
        (void)DropLostReplicas();  // where it fails, the next attempt says what is in the way
        return Error{ErrorCode::kUnavailable, status.error().message};
      }
      return status;
    });
    if (!removed.ok()) return removed;
    to_.say(name + " is out of the cluster: its old disk is refused");
  }
  return outcome;
}

Status Recoverer::Run() {
  TRY_ASSIGN(const Surveys surveys, Look());
  TRY(CheckNodes(surveys));
  // The controller first: it says which partitions there are.
  for (const v1::PlannedGroup& group : plan_.groups()) {
    if (group.group_id() == 0) TRY(Continue(group, 0));
  }
  TRY(AwaitLeaders(v1::GROUP_CONTINUES, Content::kMetadata));
  // Transactions are aborted while their partitions are still down, so none commits in between.
  TRY(ContinuePartitions(Content::kTransactions));
  TRY(AbortTransactionsAtRisk());
  TRY(ContinuePartitions(Content::kGroups));
  // A coordinator without a leader must not keep the other partitions down: the next wait names it.
  const Status coordinators = AwaitLeaders(v1::GROUP_CONTINUES, Content::kGroups);
  if (!coordinators.ok() && !MayPass(coordinators)) return coordinators.error();
  TRY(RewindGroupsAtRisk());
  TRY(ContinuePartitions(Content::kRecords));
  TRY(AwaitLeaders(v1::GROUP_CONTINUES, Content::kRecords));
  for (const v1::PlannedGroup& group : plan_.groups()) {
    if (group.fate() != v1::GROUP_BEGINS_ANEW) continue;
    TRY(Place(group));
    TRY_ASSIGN(const int64_t begin_at, BeginOf(group));
    TRY(Continue(group, begin_at));
  }
  TRY(AwaitLeaders(v1::GROUP_BEGINS_ANEW, Content::kRecords));
  TRY(GiveUpLosses());
  TRY(RemoveNodes());
  return AwaitDamagedPartitions();
}

}  // namespace jangada::client
