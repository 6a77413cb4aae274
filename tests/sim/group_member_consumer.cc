// A member in the consumer protocol (KIP-848): heartbeats are all that it says. It takes what it is
// assigned at once, and reads on for a while in what it must give up, as a busy program does. It
// loses answers, and changes its subscription.
#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/groups/partition_of_group.h"
#include "tests/sim/choice.h"
#include "tests/sim/group_member.h"

namespace jangada::sim {
namespace {

using server::TopicPartition;
using server::kafka::ConsumerGroupHeartbeatRequest;
using server::kafka::ConsumerGroupHeartbeatResponse;

}  // namespace

/// One member of each group reads everything.
void GroupMember::ChooseSubscription() {
  const std::vector<TopicPlan>& topics = context_.swarm.topics;
  const uint64_t way = random_.Below(options_.may_go ? 4 : 2);
  consumer_.by_pattern = way == 1 && versions_.consumer >= 1;
  consumer_.topics.clear();
  for (const TopicPlan& topic : topics) {
    if (way < 2 || (way == 2 && random_.Chance(1, 2))) consumer_.topics.push_back(topic.name);
  }
  consumer_.says_all = true;
}

/// Returns whether it has made a call.
bool GroupMember::StepAsConsumer() {
  // The group must come to rest without a member whose last word is that it wants nothing.
  if (settling_ && options_.may_go && std::exchange(consumer_.by_pattern, false)) {
    consumer_.topics.clear();
    consumer_.says_all = true;
  }
  const auto is_revoked = [this](const auto& place) { return IsRevoked(place.first); };
  if (std::ranges::any_of(places_, is_revoked) &&
      context_.world.now_us() >= consumer_.release_at_us) {
    const bool has_read = std::ranges::any_of(places_, [this](const auto& place) {
      return IsRevoked(place.first) && place.second.position > place.second.committed;
    });
    if (has_read && !std::exchange(consumer_.handed_over, true)) {
      Commit(/*then_join=*/false);
      return true;
    }
    AbandonPoll();
    std::erase_if(places_, is_revoked);
    NotePartitions();
    context_.reached.Count(Rare::kPartitionReleased);
  }
  const bool is_due = context_.world.now_us() - beaten_at_us_ >= consumer_.interval_us;
  if (is_due || consumer_.must_report) ConsumerHeartbeat();
  return busy_;
}

void GroupMember::NotePartitions() {
  history::Operation subscribe;
  subscribe.process = process_;
  subscribe.function = history::Function::kSubscribe;
  for (const auto& [where, place] : places_) subscribe.keys.push_back(place.key);
  context_.recorder.Add(subscribe);
  subscribe.type = history::Type::kOk;
  context_.recorder.Add(subscribe);
  if (!IsAmongClassics()) {
    watch_.OnHolds(options_.group, process_, {member_id_, generation_, subscribe.keys});
  }
  consumer_.must_report = true;
}

ConsumerGroupHeartbeatRequest GroupMember::MakeHeartbeat() {
  const bool joins = stage_ == Stage::kJoin;
  if (member_id_.empty() && versions_.consumer >= 1) {
    member_id_ = client_id_ + "-" + std::to_string(random_.Next());
  }
  ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group;
  request.member_id = member_id_;
  request.member_epoch = joins ? 0 : generation_;
  if (options_.is_static) request.instance_id = client_id_;
  if (joins || consumer_.says_all) {
    request.rebalance_timeout_ms = static_cast<int32_t>(context_.swarm.rebalance_us / 1000);
    request.subscribed_topic_names =
        consumer_.by_pattern ? std::vector<std::string>() : consumer_.topics;
    request.subscribed_topic_regex = consumer_.by_pattern ? "topic-[0-9]+" : "";
    if (process_ % 3 == 0) request.server_assignor = "range";
  } else if (!consumer_.must_report) {
    return request;
  }
  std::map<Uuid, std::vector<int32_t>> owned;
  for (const auto& [where, place] : places_)
    owned[watch_.IdOf(where.topic)].push_back(where.partition);
  std::vector<server::kafka::TopicIdIndexes> topics;
  for (const auto& [id, partitions] : owned) topics.push_back({id, partitions});
  request.topic_partitions = std::move(topics);
  return request;
}

void GroupMember::ConsumerHeartbeat() {
  beaten_at_us_ = context_.world.now_us();
  const ConsumerGroupHeartbeatRequest request = MakeHeartbeat();
  consumer_.says_all = true;  // until it is answered
  Ask<ConsumerGroupHeartbeatRequest>(
      request, versions_.consumer, context_.swarm.call_timeout_us,
      [this](const ConsumerGroupHeartbeatResponse& response) {
        const bool may_lose = context_.swarm.mishap_every_us > 0 && !settling_;
        if (may_lose && response.assignment && random_.Chance(1, 10)) {
          context_.reached.Count(Rare::kAssignmentLost);
          return Later();
        }
        OnConsumerHeartbeat(response);
      });
}

void GroupMember::OnConsumerHeartbeat(const ConsumerGroupHeartbeatResponse& response) {
  switch (response.error_code) {
    case Code::kNone: break;
    case Code::kUnreleasedInstanceId: return Later();
    case Code::kFencedMemberEpoch: NoteRefusedEpoch("a heartbeat"); return JoinAgain();
    case Code::kUnknownMemberId:
      if (stage_ != Stage::kJoin) context_.reached.Count(Rare::kMemberExpired);
      return JoinAgain();
    default: Handle(response.error_code); return;
  }
  member_id_ = response.member_id.value_or(member_id_);
  generation_ = response.member_epoch;
  consumer_.interval_us = int64_t{response.heartbeat_interval_ms} * 1000;
  consumer_.says_all = consumer_.must_report = false;
  if (stage_ == Stage::kJoin) {
    assigned_at_ = coordinator_;
    stage_ = Stage::kReading;
  }
  NoteStillThere();
  if (!response.assignment) return;
  std::set<TopicPartition> assignment;
  for (const auto& topic : response.assignment->topic_partitions) {
    for (const int32_t index : topic.partitions) {
      assignment.insert({watch_.NameOf(topic.topic_id), index});
    }
  }
  TakeAssignment(std::move(assignment));
}

void GroupMember::TakeAssignment(std::set<TopicPartition> assignment) {
  consumer_.must_report = true;
  if (assignment != consumer_.assignment) {
    const int64_t most_us = settling_ || random_.Chance(1, 2) ? 1 : context_.swarm.rebalance_us / 2;
    consumer_.release_at_us = context_.world.now_us() +
                              static_cast<int64_t>(random_.Below(static_cast<uint64_t>(most_us)));
    consumer_.handed_over = false;
  }
  consumer_.assignment = std::move(assignment);
  const auto is_held = [this](const TopicPartition& where) { return places_.contains(where); };
  if (std::ranges::all_of(consumer_.assignment, is_held)) {
    // It tells of a revocation when it is done.
    consumer_.must_report = places_.size() == consumer_.assignment.size();
    if (consumer_.must_report && random_.Chance(1, 2)) CommitOfReleased();
    return;
  }
  AbandonPoll();
  for (const TopicPartition& where : consumer_.assignment) {
    places_.try_emplace(where, Place{.key = context_.recorder.KeyOf(where), .since = generation_});
  }
  log::Debug("member {} has {} partitions in epoch {}", client_id_, places_.size(), generation_);
  NotePartitions();
  stage_ = Stage::kOffsets;
  Go();
}

/// As a request that was slow on its way would have it: any since it got all these partitions.
int32_t GroupMember::ChooseEpoch(int32_t since) {
  if (!consumer_.is_on || since >= generation_ || random_.Chance(1, 2)) return generation_;
  context_.reached.Count(Rare::kOlderEpochUsed);
  return static_cast<int32_t>(
      random_.Between(static_cast<uint64_t>(since), static_cast<uint64_t>(generation_)));
}

/// Its last commit comes once more, after it has given up one of the partitions. It must be
/// refused.
void GroupMember::CommitOfReleased() {
  if (!last_commit_ || last_commit_->first.generation_id >= generation_) return;
  const auto is_held = [this](const auto& offset) {
    return std::ranges::any_of(places_,
                               [&](const auto& place) { return place.second.key == offset.first; });
  };
  if (std::ranges::all_of(last_commit_->second.offsets, is_held)) return;
  last_commit_->second.generation = -1;  // before all, for the checker
  CommitOfThePast();
  last_commit_.reset();
}

bool GroupMember::AsksNewestCoordinator() const {
  const auto shards = static_cast<int32_t>(context_.swarm.config.groups.partitions);
  const TopicPartition shard{std::string(server::kGroupsTopic),
                             server::groups::OffsetsPartitionOf(options_.group, shards)};
  return coordinator_ && context_.newest_leader(shard) == coordinator_;
}

/// Only a coordinator that was replaced may not know the epochs that this member uses.
void GroupMember::NoteRefusedEpoch(const std::string& call) {
  if (!asked_newest_ || !AsksNewestCoordinator()) return;
  context_.judge.Fail("epoch-refused", call + " is refused for its epoch: " + Describe());
}

void GroupMember::LeaveAsConsumer() {
  ConsumerGroupHeartbeatRequest request = MakeHeartbeat();
  request.member_epoch = options_.is_static && random_.Chance(3, 4) ? -2 : -1;
  Ask<ConsumerGroupHeartbeatRequest>(request, versions_.consumer, context_.swarm.call_timeout_us,
                                     [](const ConsumerGroupHeartbeatResponse&) {});
  ComeBackLater();
}

}  // namespace jangada::sim
