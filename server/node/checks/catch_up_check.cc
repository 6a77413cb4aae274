#include "server/node/checks/catch_up_check.h"

#include <algorithm>

#include "server/broker/partition_calls.h"

namespace jangada::server {
namespace {

/// The pause between two rounds grows with their size, so that a long catch-up costs little.
constexpr int64_t kCatchUpPauseUs = 200'000;
constexpr int64_t kCatchUpPausePerQuestionUs = 200;

}  // namespace

CatchUpCheck::Behind CatchUpCheck::Look(const ClusterMetadata& metadata,
                                        const std::vector<GroupId>& lagging, bool ready) {
  std::erase_if(doubts_, [&](const auto& doubt) { return !IsPlacedHere(metadata, doubt.first); });
  std::erase_if(required_, [&](GroupId group) { return ready || !IsPlacedHere(metadata, group); });
  if (!ready) {
    std::vector<GroupId> groups = metadata.StoredGroups();
    groups.push_back(kControllerGroup);
    for (const GroupId group : groups) {
      if (IsPlacedHere(metadata, group) && required_.insert(group).second) {
        doubts_.erase(group);  // an older goal is too low
        Raise(metadata, group, /*is_required=*/true);
      }
    }
  }
  if (ready && executor_.NowUs() >= controller_due_us_) {
    controller_due_us_ = executor_.NowUs() + kPaceUs;
    Raise(metadata, kControllerGroup, /*is_required=*/false);
  }
  for (const GroupId group : lagging) {
    if (IsPlacedHere(metadata, group)) Raise(metadata, group, /*is_required=*/false);
  }

  Behind behind;
  for (auto& [group, doubt] : doubts_) {
    Raise(metadata, group, /*is_required=*/false);  // its topic may have a new name
    if (ready) doubt.is_required = false;
    const bool is_answered = executor_.NowUs() - doubt.answered_us < kAnswerPatienceUs;
    if (!is_answered || !(doubt.is_required || doubt.is_late)) continue;
    if (group == kControllerGroup) {
      behind.controller = true;
    } else {
      ++behind.replicas;
    }
  }
  if (!asking_) Ask();
  return behind;
}

void CatchUpCheck::Raise(const ClusterMetadata& metadata, GroupId group, bool is_required) {
  const auto [found, is_new] = doubts_.try_emplace(group);
  Doubt& doubt = found->second;
  if (is_new) doubt.answered_us = executor_.NowUs();
  doubt.is_required |= is_required;
  if (group == kControllerGroup) {
    doubt.name = peer_calls::ControllerLog();
    return;
  }
  doubt.name =
      InspectedName(*metadata.FindTopicOfGroup(group), metadata.FindGroup(group)->partition);
}

bool CatchUpCheck::IsPlacedHere(const ClusterMetadata& metadata, GroupId group) const {
  if (group == kControllerGroup) return true;
  const PartitionInfo* partition = metadata.FindGroup(group);
  return partition != nullptr && std::ranges::count(partition->replicas, self_) > 0;
}

void CatchUpCheck::Ask() {
  asking_ = !stopped_ && !doubts_.empty();
  if (!asking_) return;
  std::vector<GroupId> groups;
  std::vector<TopicPartition> names;
  for (const auto& [group, doubt] : doubts_) {
    groups.push_back(group);
    names.push_back(doubt.name);
  }
  InspectAll(inspect_, names,
             [self = shared_from_this(), groups = std::move(groups),
              names](std::vector<Result<PartitionView>> answers) {
               self->executor_.Post([self, groups, names, answers = std::move(answers)] {
                 self->OnAnswers(groups, names, answers);
               });
             });
}

void CatchUpCheck::OnAnswers(const std::vector<GroupId>& groups,
                             const std::vector<TopicPartition>& names,
                             const std::vector<Result<PartitionView>>& answers) {
  for (size_t i = 0; i < groups.size(); ++i) {
    const auto doubt = doubts_.find(groups[i]);
    // The answer about a topic that was deleted or undeleted meanwhile may be about another.
    if (doubt == doubts_.end() || doubt->second.name != names[i]) continue;
    if (Resolves(answers[i], doubt->second)) doubts_.erase(doubt);
  }
  asking_ = !doubts_.empty();
  if (!asking_) return;
  executor_.After(kCatchUpPauseUs + kCatchUpPausePerQuestionUs * std::ssize(doubts_),
                  [self = shared_from_this()] { self->Ask(); });
}

bool CatchUpCheck::Resolves(const Result<PartitionView>& answer, Doubt& doubt) const {
  if (!answer.ok()) return WasPurged(doubt.name, answer.error());
  const auto own = std::ranges::find(answer->replicas, self_, &ReplicaView::node);
  if (own == answer->replicas.end()) return false;  // the leader has yet to add it
  const int64_t now_us = executor_.NowUs();
  doubt.answered_us = now_us;
  if (HasReached(*answer, *own, doubt.goal.value_or(FurthestIndex(*answer)))) return true;
  if (doubt.goal && now_us - doubt.goal_since_us < kPaceUs) return false;
  doubt.is_late = doubt.goal.has_value();
  doubt.goal = FurthestIndex(*answer);
  doubt.goal_since_us = now_us;
  return false;
}

}  // namespace jangada::server
