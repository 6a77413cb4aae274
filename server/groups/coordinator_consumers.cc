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

Moment Coordinator::Now(const std::string& owner) const {
  return {.us = context_.executor.NowUs(),
          .metadata = options_.metadata(),
          .room = RoomForMembers(owner)};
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
  const std::string owner = request.owner.empty() ? OwnerOf(id, {}) : request.owner;
  const Moment now = Now(owner);
  if (now.metadata->version < state_.metadata_version()) return done({GroupError::kLoading});
  if (id.empty()) return done({GroupError::kInvalidRequest, "The group id is empty."});
  if (!request.pattern.value_or("").empty() && !request.match) {
    constexpr size_t kMaxMatchesOfCaller = 256;
    const std::string caller = owner.empty() ? request.client_host : owner;
    if (matching_.HeldBy(caller) >= kMaxMatchesOfCaller) return done({GroupError::kLoading});
    matching_.Add(caller, 1);
    auto match = [query = PatternQuery{*request.pattern, request.viewer}, metadata = now.metadata] {
      return MatchPatterns({query}, *metadata).front();
    };
    return RunAside(options_.workers, CallerKeyOf(caller), context_.executor, std::move(match),
                    [this, caller, lifetime = lifetime_.watch(), request = std::move(request),
                     done = std::move(done)](PatternMatch matched) mutable {
                      if (lifetime.has_ended()) return done({GroupError::kNotCoordinator});
                      matching_.Remove(caller, 1);
                      request.match = std::move(matched);
                      Reconcile(std::move(request), std::move(done));
                    });
  }
  const bool joins = request.epoch == kJoinEpoch;
  const auto was_refused = std::make_shared<bool>(false);
  auto noting = [this, was_refused, done = std::move(done)](ConsumerAnswer answer) mutable {
    *was_refused = answer.error != GroupError::kNone;
    if (answer.error == GroupError::kGroupFull) NoteMemberRefused();
    done(std::move(answer));
  };
  if (ConsumerGroup* consumers = FindConsumers(id)) {
    consumers->Reconcile(std::move(request), now, std::move(noting));
  } else {
    StartConsumers(std::move(request), now, std::move(noting));
  }
  if (joins) NoteJoin(id, owner, *was_refused);
  SettleMembers(id);
}

void Coordinator::MatchAgain(const std::string& id, const Live& live) {
  std::vector<PatternQuery> asked = live.consumers->TakePatternQueries();
  if (asked.empty()) return;
  const auto queries = std::make_shared<const std::vector<PatternQuery>>(std::move(asked));
  RunAside(
      options_.workers, CallerKeyOf(live.owner), context_.executor,
      [queries, metadata = options_.metadata()] { return MatchPatterns(*queries, *metadata); },
      lifetime_.Guard([this, id, queries,
                       incarnation = live.incarnation](const std::vector<PatternMatch>& matches) {
        const auto found = live_.find(id);
        if (found == live_.end() || found->second.incarnation != incarnation) return;
        found->second.consumers->OnMatched(*queries, matches, Now(found->second.owner));
        SettleMembers(id);
      }));
}

/// The first such member makes the group, or converts it. One that is refused changes nothing.
void Coordinator::StartConsumers(ConsumerHeartbeat request, const Moment& now,
                                 Callback<ConsumerAnswer> done) {
  const std::string id = request.group;
  if (request.epoch != kJoinEpoch) return done({GroupError::kUnknownMember});
  if (!HasRoomFor(id, request.owner)) {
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
    WriteOwner(id, live->owner);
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
