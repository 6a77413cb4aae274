#include "server/grpc/groups/incremental_member.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/grpc/call/status_map.h"
#include "server/grpc/groups/group_arguments.h"
#include "server/grpc/groups/group_convert.h"
#include "server/grpc/groups/group_errors.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kHeartbeatRetryUs = 100'000;
/// Few, since each keeps a member alive whose client may be gone.
constexpr int kOwnBeats = 10;

std::set<TopicPartition> Without(const std::set<TopicPartition>& all,
                                 const std::set<TopicPartition>& some) {
  std::set<TopicPartition> rest;
  std::ranges::set_difference(all, some, std::inserter(rest, rest.end()));
  return rest;
}

std::vector<PartitionsOfTopic> ByTopic(const std::set<TopicPartition>& partitions) {
  std::vector<PartitionsOfTopic> topics;
  for (const TopicPartition& where : partitions) {
    if (topics.empty() || topics.back().name != where.topic)
      topics.push_back({{}, where.topic, {}});
    topics.back().partitions.push_back(where.partition);
  }
  return topics;
}

bool IsTransient(GroupError error) {
  return error == GroupError::kLoading || error == GroupError::kNotAvailable;
}

}  // namespace

IncrementalMember::IncrementalMember(Broker& broker, std::string client_host, MemberVoice voice,
                                     GroupMember::After after, std::string owner)
    : broker_(broker), voice_(std::move(voice)), after_(std::move(after)) {
  whole_.client_host = std::move(client_host);
  whole_.owner = std::move(owner);
}

template <class... Args, class F>
Callback<Args...> IncrementalMember::Then(F function) {
  return [self = shared_from_this(), function = std::move(function)](Args... args) mutable {
    self->strand_.Post(
        [self, function = std::move(function), ... args = std::move(args)]() mutable {
          if (!self->over_) function(std::move(args)...);
        });
  };
}

// ---- what the client says ----

void IncrementalMember::Take(v1::GroupMemberRequest request) {
  Then<>([this, request = std::move(request)] {
    if (!leaving_) OnRequest(request);
  })();
}

void IncrementalMember::Abandon() {
  Then<>([this] { over_ = true; })();
}

void IncrementalMember::OnRequest(const v1::GroupMemberRequest& request) {
  const auto refuse = [this](const char* why) { End(Error{ErrorCode::kInvalidArgument, why}); };
  beats_left_ = kOwnBeats;
  switch (request.message_case()) {
    case v1::GroupMemberRequest::kSubscribe:
      if (whole_.group.empty()) return OnSubscribe(request.subscribe());
      return refuse("subscribe may come once, as the first message of the stream.");
    case v1::GroupMemberRequest::kHeartbeat:
      owes_ack_ = true;
      return told_.lost ? AckHeartbeat() : Beat();
    case v1::GroupMemberRequest::kCommit: return OnCommit(request.commit());
    case v1::GroupMemberRequest::kReleased:
      if (told_.revoked) return OnReleased();
      return refuse("released is the answer to a revoke, of which none is unanswered.");
    case v1::GroupMemberRequest::kLeave: leaving_ = true; return Leave();
    case v1::GroupMemberRequest::MESSAGE_NOT_SET:
      return refuse("A message of the stream has a type that this node does not know.");
  }
}

void IncrementalMember::OnSubscribe(const v1::GroupMemberRequest::Subscribe& subscribe) {
  whole_.group = subscribe.group();
  whole_.member_id = told_.member_id = subscribe.member_id();
  whole_.epoch = subscribe.generation();
  if (!subscribe.instance_id().empty()) whole_.instance_id = subscribe.instance_id();
  whole_.client_id = subscribe.client_id();
  whole_.topics = std::vector<std::string>(subscribe.topics().begin(), subscribe.topics().end());
  whole_.by_grpc = true;
  whole_.session_timeout_ms =
      subscribe.session_timeout_ms() == 0 ? kDefaultSessionMs : subscribe.session_timeout_ms();
  whole_.rebalance_timeout_ms = subscribe.rebalance_timeout_ms() == 0
                                    ? kDefaultRebalanceMs
                                    : subscribe.rebalance_timeout_ms();
  for (const v1::PartitionId& where : subscribe.owned()) {
    told_.reading.insert({where.topic(), where.partition()});
  }
  Beat();
}

void IncrementalMember::OnReleased() {
  told_.reading = Without(told_.reading, std::exchange(told_.revoked, {}).value_or(Partitions()));
  if (told_.lost && !told_.reading.empty()) return TellOfLoss();
  told_.lost = false;
  told_.epoch.reset();
  Beat();
}

void IncrementalMember::OnCommit(const v1::GroupMemberRequest::Commit& commit) {
  v1::GroupMemberResponse response;
  response.mutable_commit_ack()->set_number(commit.number());
  const auto fail = [this, &response](const Error& error) {
    *response.mutable_commit_ack()->mutable_error() = DetailOf(error, nullptr, broker_);
    voice_.send(std::move(response));
  };
  auto offsets = OffsetsFrom(commit.offsets());
  if (!offsets.ok()) return fail(offsets.error());
  if (told_.lost) return fail(ErrorOf(GroupError::kIllegalGeneration, whole_.group));
  std::vector<TopicPartition> where;
  for (const OffsetToCommit& offset : *offsets) {
    // The epoch is this stream's, not the client's: it says nothing of when the client read that.
    if (!told_.reading.contains(offset.where)) {
      return fail(ErrorOf(GroupError::kStaleEpoch, whole_.group));
    }
    where.push_back(offset.where);
  }
  ++commits_under_way_;
  broker_.groups().Commit(
      {.member = {whole_.group, whole_.epoch, whole_.member_id, whole_.instance_id},
       .offsets = std::move(*offsets)},
      Then<OffsetErrors>([this, response = std::move(response),
                          where = std::move(where)](const OffsetErrors& errors) mutable {
        auto* ack = response.mutable_commit_ack();
        if (errors.error != GroupError::kNone) {
          *ack->mutable_error() = DetailOf(ErrorOf(errors.error, whole_.group), nullptr, broker_);
        }
        AddFailures(errors, where, whole_.group, broker_, ack->mutable_failed());
        voice_.send(std::move(response));
        --commits_under_way_;
        if (leaving_) Leave();
      }));
}

// ---- the coordinator ----

/// What is assigned counts before the client knows of it.
IncrementalMember::Partitions IncrementalMember::Owned() const {
  Partitions owned = told_.reading;
  owned.insert(assigned_.begin(), assigned_.end());
  return owned;
}

void IncrementalMember::Beat() {
  if (leaving_ || told_.lost) return;
  beats_again_ = std::exchange(beating_, true);
  if (beats_again_) return;
  ConsumerHeartbeat heartbeat = is_known_ ? ConsumerHeartbeat{whole_.group, whole_.member_id,
                                                              whole_.epoch, whole_.instance_id}
                                          : whole_;
  if (Partitions owned = Owned(); reported_ != owned) {
    heartbeat.owned = ByTopic(owned);
    reported_ = std::move(owned);
  }
  broker_.groups().Reconcile(
      std::move(heartbeat),
      Then<ConsumerAnswer>([this](ConsumerAnswer answer) { OnAnswer(std::move(answer)); }));
}

void IncrementalMember::BeatAfter(int64_t delay_us) {
  if (timer_set_ || beats_left_ == 0) return;
  timer_set_ = true;
  --beats_left_;
  after_(delay_us, Then<>([this] {
           timer_set_ = false;
           Beat();
         }));
}

void IncrementalMember::OnAnswer(ConsumerAnswer answer) {
  beating_ = false;
  if (!answer.member_id.empty()) whole_.member_id = answer.member_id;
  if (leaving_) return Leave();
  is_known_ = answer.error == GroupError::kNone;
  if (!is_known_) {
    reported_.reset();
    if (IsTransient(answer.error)) return BeatAfter(kHeartbeatRetryUs);
    if (answer.error == GroupError::kUnknownMember || answer.error == GroupError::kFencedEpoch) {
      return OnLost();
    }
    if (answer.error != GroupError::kNotConvertible)
      return End(ErrorOf(answer.error, whole_.group));
    return End(Error{ErrorCode::kFailedPrecondition, std::move(answer.message)});
  }
  whole_.epoch = answer.epoch;
  awaits_more_ = answer.awaits_more;
  if (answer.assignment) {
    Partitions assigned;
    for (const PartitionsOfTopic& topic : *answer.assignment) {
      if (topic.name.empty()) continue;
      for (const int32_t partition : topic.partitions) assigned.insert({topic.name, partition});
    }
    if (!std::ranges::includes(assigned, assigned_)) fetch_is_outdated_ = true;
    assigned_ = std::move(assigned);
  }
  Inform();
  AckHeartbeat();
  const bool has_news = reported_ != Owned();
  if (answer.assignment) reported_.reset();
  if (has_news || beats_again_) return Beat();
  if (awaits_more_ && !told_.revoked) BeatAfter(int64_t{answer.interval_ms} * 1000);
}

void IncrementalMember::OnLost() {
  whole_.epoch = kJoinEpoch;
  assigned_.clear();
  fetch_is_outdated_ = true;
  told_.epoch.reset();
  if (told_.reading.empty()) return Beat();
  told_.lost = true;
  AckHeartbeat();
  if (!told_.revoked) TellOfLoss();
}

/// Only once no other Revoke is unanswered: each has its own Released.
void IncrementalMember::TellOfLoss() {
  told_.revoked = told_.reading;
  v1::GroupMemberResponse response;
  response.mutable_revoke()->set_lost(true);
  voice_.send(std::move(response));
}

void IncrementalMember::AckHeartbeat() {
  if (!std::exchange(owes_ack_, false)) return;
  v1::GroupMemberResponse response;
  response.mutable_heartbeat_ack();
  voice_.send(std::move(response));
}

// ---- what the client is told ----

void IncrementalMember::Inform() {
  if (told_.revoked || !is_known_ || leaving_) return;
  if (std::exchange(told_.member_id, whole_.member_id) != whole_.member_id) {
    v1::GroupMemberResponse response;
    response.mutable_joined()->set_member_id(whole_.member_id);
    voice_.send(std::move(response));
  }
  if (Partitions revoked = Without(told_.reading, assigned_); !revoked.empty()) {
    v1::GroupMemberResponse response;
    for (const TopicPartition& where : revoked) {
      ToProto(where, response.mutable_revoke()->add_partitions());
    }
    told_.revoked = std::move(revoked);
    return voice_.send(std::move(response));
  }
  if (told_.epoch != whole_.epoch || told_.awaits_more != AwaitsMore()) TellAssignment({});
  const Partitions added = Without(assigned_, told_.reading);
  if (!added.empty() && !fetching_) FetchOffsets(added);
}

bool IncrementalMember::AwaitsMore() const { return awaits_more_ || assigned_ != told_.reading; }

/// The read does not wait for open transactions, so that the other partitions need not.
void IncrementalMember::FetchOffsets(const Partitions& added) {
  fetching_ = true;
  fetch_is_outdated_ = false;
  broker_.groups().Fetch(
      {.group = whole_.group,
       .where = std::vector<TopicPartition>(added.begin(), added.end()),
       .wait_for_stable_us = 0},
      Then<FetchedOffsets>([this](const FetchedOffsets& fetched) { OnFetched(fetched); }));
}

void IncrementalMember::OnFetched(const FetchedOffsets& fetched) {
  if (fetched.error != GroupError::kNone && !IsTransient(fetched.error)) {
    return End(ErrorOf(fetched.error, whole_.group));
  }
  if (!fetch_is_outdated_ && !told_.revoked && !leaving_) {
    std::vector<CommittedOffset> stable = fetched.offsets;
    std::erase_if(stable, [](const CommittedOffset& offset) { return offset.unstable; });
    if (!stable.empty()) TellAssignment(stable);
  }
  auto go_on = Then<>([this] {
    fetching_ = false;
    Inform();
  });
  if (fetched.error == GroupError::kNone && !IsUnstable(fetched)) return go_on();
  after_(kHeartbeatRetryUs, std::move(go_on));
}

void IncrementalMember::TellAssignment(const std::vector<CommittedOffset>& added) {
  v1::GroupMemberResponse response;
  auto* assignment = response.mutable_assignment();
  for (const TopicPartition& where : told_.reading) ToProto(where, assignment->add_kept());
  for (const CommittedOffset& offset : added) {
    ToProto(offset, assignment->add_partitions());
    told_.reading.insert(offset.where);
  }
  told_.epoch = whole_.epoch;
  told_.awaits_more = AwaitsMore();
  assignment->set_generation(whole_.epoch);
  assignment->set_awaits_more(told_.awaits_more);
  voice_.send(std::move(response));
}

// ---- ends ----

/// Once its commits are answered, and it knows under which id it may be a member.
void IncrementalMember::Leave() {
  if (commits_under_way_ > 0 || beating_) return;
  if (whole_.member_id.empty()) return End({});
  beating_ = true;
  broker_.groups().Reconcile({whole_.group, whole_.member_id, kLeaveEpoch, whole_.instance_id},
                             Then<ConsumerAnswer>([this](const ConsumerAnswer& answer) {
                               const bool is_out = answer.error == GroupError::kNone ||
                                                   answer.error == GroupError::kUnknownMember;
                               End(is_out ? Status() : ErrorOf(answer.error, whole_.group));
                             }));
}

void IncrementalMember::End(const Status& status) {
  if (!std::exchange(over_, true)) voice_.end(status);
}

}  // namespace jangada::server::grpc_api
