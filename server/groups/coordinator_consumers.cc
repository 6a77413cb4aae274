// A coordinator's groups whose partitions it assigns itself (KIP-848), and how a group changes
// between that form and the classic one.
#include <utility>

#include "base/log.h"
#include "server/groups/consumer_protocol.h"
#include "server/groups/coordinator.h"
#include "server/groups/group_troubles.h"

namespace jangada::server::groups {

ConsumerGroup* Coordinator::FindConsumers(const std::string& group) {
  const auto found = live_.find(group);
  return found == live_.end() ? nullptr : found->second.consumers.get();
}

Moment Coordinator::Now() const {
  return {.us = context_.executor.NowUs(),
          .metadata = options_.metadata(),
          .room = kMaxLiveBytes - std::min(kMaxLiveBytes, totals_.bytes)};
}

/// With older metadata than its log has seen, a group would take partitions of new topics away.
GroupError Coordinator::CheckAssigning(const std::string& group) const {
  if (const GroupError error = CheckGroup(group); error != GroupError::kNone) return error;
  const bool behind = live_.contains(group) && live_.at(group).consumers &&
                      options_.metadata()->version < state_.metadata_version();
  return behind ? GroupError::kLoading : GroupError::kNone;
}

void Coordinator::Reconcile(ConsumerHeartbeat request, Callback<ConsumerAnswer> done) {
  const std::string id = request.group;
  if (const GroupError error = CheckGroup(id); error != GroupError::kNone) return done({error});
  const Moment now = Now();
  if (now.metadata->version < state_.metadata_version()) return done({GroupError::kLoading});
  if (now.metadata->feature_level < kConsumerProtocolFeatureLevel) {
    return done({GroupError::kNotEnabled,
                 "The cluster does not offer group.protocol=consumer before its upgrade is "
                 "finalized: use group.protocol=classic until then."});
  }
  if (id.empty()) return done({GroupError::kInvalidRequest, "The group id is empty."});
  auto noting = [done = std::move(done)](ConsumerAnswer answer) mutable {
    if (answer.error == GroupError::kGroupFull) troubles::Note(kMembersRefused);
    done(std::move(answer));
  };
  if (ConsumerGroup* consumers = FindConsumers(id)) {
    consumers->Reconcile(std::move(request), now, std::move(noting));
  } else {
    StartConsumers(std::move(request), now, std::move(noting));
  }
  SettleMembers(id);
}

/// The first such member makes the group, or converts it. One that is refused changes nothing.
void Coordinator::StartConsumers(ConsumerHeartbeat request, const Moment& now,
                                 Callback<ConsumerAnswer> done) {
  const std::string id = request.group;
  if (request.epoch != kJoinEpoch) return done({GroupError::kUnknownMember});
  if (!HasRoomFor(id)) {
    return done({GroupError::kGroupFull, "The coordinator is full: `jangada status` says more."});
  }
  FenceReadersOfReplacedTopics(id);
  Group* classic = FindLive(id);
  GroupRecord before;
  if (classic != nullptr) {
    before = classic->Record();
  } else if (const KeptGroup* kept = state_.Find(id)) {
    before = kept->record;
  }
  const Result<ConsumerGroupRecord> record = ConsumerGroup::FromClassic(before, *now.metadata);
  if (!record.ok()) return done({GroupError::kNotConvertible, record.error().message});
  auto consumers = std::make_unique<ConsumerGroup>(options_.group, random_, *record, now.us);
  consumers->ReplaceLogged();
  if (!consumers->Reconcile(std::move(request), now, std::move(done))) return;

  Live& live = live_[id];
  live.incarnation = ++last_incarnation_;
  live.consumers = std::move(consumers);
  if (classic == nullptr) return;
  log::Info("consumer group leaves the classic protocol id=\"{}\" members={}", ForLog(id),
            before.members.size());
  // After these errors the members that wait join again.
  const bool by_grpc = before.protocol_type == kGrpcProtocolType;
  std::exchange(live.group, nullptr)
      ->Kill(by_grpc ? GroupError::kNotAvailable : GroupError::kRebalanceInProgress);
}

void Coordinator::WriteChanges(const std::string& id, Live* live) {
  while (std::optional<ChangeConsumerGroup> change = live->consumers->TakeChange()) {
    // A node that has just started may not know the cluster's level yet.
    if (options_.metadata()->feature_level < kConsumerProtocolFeatureLevel) {
      return live->consumers->OnRecorded(GroupError::kLoading, context_.executor.NowUs());
    }
    change->group = id;
    change->at_ms = context_.DateMs();
    Propose(*std::move(change), [this, id, incarnation = live->incarnation](GroupError fate) {
      OnRecorded(id, incarnation, 0, fate);
    });
  }
}

/// Nothing is written here. The rebalance tells a member that it leads, and its assignment replaces
/// what the log has; a coordinator that takes over before that converts the group again.
void Coordinator::MaybeBecomeClassic(const std::string& id, Live* live) {
  const std::optional<GroupRecord> record = live->consumers->ToClassic();
  if (!record) return;
  log::Info("consumer group returns to the classic protocol id=\"{}\" members={}", ForLog(id),
            record->members.size());
  const int64_t now_us = context_.executor.NowUs();
  live->incarnation = ++last_incarnation_;
  live->topics = AssignedTopics(live->consumers->HeldTopicIds());
  live->consumers.reset();
  live->group = std::make_unique<Group>(id, options_.group, random_, *record, now_us);
  live->group->StartRebalance(RebalanceCause::kBecameClassic, now_us);
}

}  // namespace jangada::server::groups
