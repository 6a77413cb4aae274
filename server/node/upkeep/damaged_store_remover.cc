#include "server/node/upkeep/damaged_store_remover.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

constexpr int64_t kFirstPauseUs = 500'000;
/// After it, what was checked before is checked again: it may have changed since.
constexpr int64_t kLongestPauseUs = 600'000'000;
/// Between two steps of a long log, unless this node needs the space.
constexpr int64_t kStepPauseUs = 20'000;

}  // namespace

void DamagedStoreRemover::Start() {
  if (!context_.store.damaged_stores().empty()) Begin();
}

void DamagedStoreRemover::Begin() {
  // The controller's replica lives on this executor.
  context_.with_replica(kControllerGroup, [this](Replica* controller) {
    if (stopped_) return;
    if (controller == nullptr || !context_.metadata.IsCurrent()) {
      return TryLater(&DamagedStoreRemover::Begin);
    }
    BeginWith(controller->committed_membership().membership.voters);
  });
}

void DamagedStoreRemover::BeginWith(const std::vector<NodeId>& controller_voters) {
  groups_ = {{kControllerGroup, controller_voters}};
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  for (const GroupId group : metadata->StoredGroups()) {
    const std::vector<NodeId>& replicas = metadata->FindGroup(group)->replicas;
    if (std::ranges::count(replicas, context_.self) > 0) groups_.push_back({group, replicas});
  }
  for (Group& group : groups_) {
    std::ranges::partition(group.members, [this](NodeId id) { return id != context_.self; });
    if (group.members.empty() || group.members.front() == context_.self) {
      return TryLater(&DamagedStoreRemover::Begin);  // no other node ever had it
    }
  }
  CheckNextGroup();
}

void DamagedStoreRemover::CheckNextGroup() {
  if (context_.store.damaged_stores().empty()) return;  // an operator has removed them
  if (groups_.empty()) return Remove();
  CheckMember(0, 0, {.group = groups_.back().id});
}

void DamagedStoreRemover::CheckMember(size_t member, size_t sound, const CopyQuestion& question) {
  const Group& group = groups_.back();
  const bool is_purged =
      group.id != kControllerGroup && context_.metadata.Get()->FindGroup(group.id) == nullptr;
  if (2 * sound > group.members.size() || is_purged) {
    groups_.pop_back();
    pause_us_ = 0;
    return After(0, [this] { CheckNextGroup(); });
  }
  if (member == group.members.size()) {
    return TryLater(pause_us_ == kLongestPauseUs ? &DamagedStoreRemover::Begin
                                                 : &DamagedStoreRemover::CheckNextGroup);
  }
  const auto on_answer = [this, member, sound, question](const Result<CopyAnswer>& answer) {
    if (stopped_) return;
    const bool is_whole = answer.ok() && answer->is_whole;
    if (!is_whole || answer->next == 0) {
      return CheckMember(member + 1, sound + (is_whole ? 1 : 0), {.group = question.group});
    }
    const CopyQuestion next{question.group, answer->next, std::min(question.last, answer->last)};
    After(context_.store.usage().accepts_produce ? kStepPauseUs : 0,
          [this, member, sound, next] { CheckMember(member, sound, next); });
  };
  context_.checker.Check(group.members[member], question, on_answer);
}

void DamagedStoreRemover::TryLater(void (DamagedStoreRemover::*step)()) {
  pause_us_ = std::clamp(2 * pause_us_, kFirstPauseUs, kLongestPauseUs);
  After(pause_us_, [this, step] { (this->*step)(); });
}

void DamagedStoreRemover::After(int64_t delay_us, Callback<> step) {
  context_.executor.After(delay_us, [this, step = std::move(step)]() mutable {
    if (!stopped_) step();
  });
}

void DamagedStoreRemover::Remove() {
  for (const storage::DamagedStore& store : context_.store.damaged_stores()) {
    log::Info("removing a damaged store, as other nodes hold all that it did path={} bytes={}",
              store.path, store.bytes);
  }
  context_.store.RemoveDamagedStores(context_.executor, [this](const Status& removed) {
    if (removed.ok() || stopped_) return;
    log::Warn("a damaged store was not removed error=\"{}\"", removed.error().message);
    pause_us_ = kLongestPauseUs;
    TryLater(&DamagedStoreRemover::Begin);
  });
}

}  // namespace jangada::server
