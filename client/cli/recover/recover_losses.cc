// The last steps of `jangada recover --apply`: gives up the entries of which no replica has a sound
// copy, and waits until their partitions work again.
#include <map>
#include <string>
#include <vector>

#include "client/cli/output/node_name.h"
#include "client/cli/output/sentences.h"
#include "client/cli/recover/recover_act.h"
#include "client/cli/recover/recover_plan.h"
#include "client/cli/recover/recover_steps.h"

namespace jangada::client {
namespace {

Error NotRecovered(ErrorCode code, const v1::PlannedLoss& loss, const std::string& why) {
  return {code,
          loss.topic() + "/" + std::to_string(loss.partition()) + " is not recovered: " + why};
}

v1::GiveUpLostRequest RequestFor(const v1::PlannedLoss& loss) {
  v1::GiveUpLostRequest request;
  request.set_group_id(loss.group_id());
  request.set_base_offset(loss.range().base_offset());
  request.set_end_offset(loss.range().end_offset());
  return request;
}

}  // namespace

Status Recoverer::AskLeader(const v1::GiveUpLostRequest& request, const v1::PlannedLoss& loss) {
  return Persist([&]() -> Status {
    std::string why =
        "start every node that is down, and give the same plan again; if none is, run `jangada "
        "node scrub`, and make a new plan";
    if (const v1::SurveyResponse* leader = LeaderAmong(seen_, loss.group_id())) {
      const Status status = to_.calls.GiveUpLost(AddressOf(leader->node_id()), request, kStepMs);
      if (!MayPass(status)) return status;
      why += " (its leader said: " + Sentence(status.error().message) + ")";
    }
    TRY_ASSIGN(seen_, Look());
    return NotRecovered(ErrorCode::kUnavailable, loss, why);
  });
}

// A leader serves only once it has no entry left to apply that may have been a command. Each
// partition gets both steps before the next begins, for the second makes up for those commands.
Status Recoverer::GiveUpLosses() {
  std::map<uint64_t, std::vector<const v1::PlannedLoss*>> by_group;
  for (const v1::PlannedLoss& loss : plan_.losses()) {
    if (loss.give_up()) by_group[loss.group_id()].push_back(&loss);
  }
  for (const auto& [group, losses] : by_group) {
    for (const v1::PlannedLoss* loss : losses) {
      if (loss->range().only_batches()) continue;
      v1::GiveUpLostRequest request = RequestFor(*loss);
      request.set_first_index(loss->range().first_index());
      request.set_last_index(loss->range().last_index());
      TRY(AskLeader(request, *loss));
    }
    for (const v1::PlannedLoss* loss : losses) {
      TRY(AskLeader(RequestFor(*loss), *loss));
      to_.say(NameOf(*loss) + " are given up, unless a sound copy was found meanwhile");
    }
  }
  return {};
}

Status Recoverer::AwaitDamagedPartitions() {
  std::map<uint64_t, const v1::PlannedLoss*> first_losses;  // by group; one that stays, if any
  for (const v1::PlannedLoss& loss : plan_.losses()) {
    if (!loss.give_up() && loss.range().stops_replica()) {
      return NotRecovered(ErrorCode::kFailedPrecondition, loss,
                          "it cannot serve until " + NameOf(loss) +
                              " are given up; make a new plan with --give-up");
    }
    const v1::PlannedLoss*& first = first_losses[loss.group_id()];
    if (first == nullptr || first->give_up()) first = &loss;
  }
  for (const auto& [group, loss] : first_losses) {
    if (loss->give_up()) {
      TRY(Persist([this, loss = loss] { return CheckWhole(*loss); }));
    } else {
      Warn(NameOf(*loss) + " stay unreadable, and new replicas and compaction stop there");
    }
  }
  return {};
}

Status Recoverer::CheckWhole(const v1::PlannedLoss& loss) {
  const auto not_yet = [&loss](const std::string& why) {
    return NotRecovered(ErrorCode::kUnavailable, loss, why);
  };
  TRY_ASSIGN(const Surveys surveys, Look());
  Status whole = LeaderAmong(surveys, loss.group_id()) == nullptr
                     ? not_yet("it has no leader; see `jangada status`")
                     : Status();
  for (const v1::SurveyResponse& survey : surveys) {
    const v1::SurveyedReplica* replica = ReplicaOf(survey, loss.group_id());
    if (replica == nullptr) continue;
    const std::string node = Name(survey.node_id());
    if (replica->damaged_entries() > 0) {
      // Any check makes the replica ask for its lost entries now, and not within a minute.
      v1::CheckReplicaRequest request;
      request.set_group_id(loss.group_id());
      request.set_first_index(replica->last().index());
      request.set_last_index(replica->last().index());
      (void)to_.calls.CheckReplica(AddressOf(survey.node_id()), request, kStepMs);
      whole = not_yet(node + " has more damage; run `jangada node scrub`, and make a new plan");
    } else if (whole.ok() && replica->is_unready()) {
      whole = not_yet(node + " leads it and does not serve; see `jangada status`");
    } else if (whole.ok() && replica->awaits_cleaning()) {
      whole = not_yet(node +
                      " has not compacted it again yet; to wait longer, give the same plan "
                      "again with a longer --timeout");
    }
  }
  return whole;
}

}  // namespace jangada::client
