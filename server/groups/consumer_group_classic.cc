// Classic members in a ConsumerGroup, as in a rolling change of protocols, and the conversions of a
// whole group. To such a member its epoch is the generation, and another member seems to lead. A
// join is its step towards its target, and a heartbeat tells it when there is one to take.
#include <algorithm>
#include <utility>

#include "server/groups/consumer_group.h"
#include "server/groups/consumer_protocol.h"

namespace jangada::server::groups {
namespace {

/// The assignors of Kafka's clients, and ours: the server's can stand in for them.
bool IsStockAssignor(const std::string& name) {
  return name == "range" || name == "roundrobin" || name == "sticky" ||
         name == "cooperative-sticky";
}

bool IsReadable(const std::string& protocol_type) {
  return protocol_type == kConsumerProtocolType || protocol_type == kGrpcProtocolType;
}

/// A member of the gRPC API names its former partitions, though it has given all of them up.
std::optional<Subscription> SubscriptionIn(const std::vector<GroupProtocol>& protocols,
                                           const std::string& protocol_type) {
  if (protocols.empty() || !IsReadable(protocol_type)) return std::nullopt;
  std::optional<Subscription> subscription = DecodeSubscription(protocols.front().metadata);
  if (subscription && protocol_type == kGrpcProtocolType) subscription->owned.clear();
  return subscription;
}

bool Knows(const MemberProfile& says, const std::string& protocol) {
  return std::ranges::count(says.protocols, protocol, &GroupProtocol::name) > 0;
}

/// `from` is a JoinGroup or a MemberRecord.
MemberProfile ProfileOf(const auto& from, const std::string& protocol_type,
                        const Subscription& subscription) {
  const std::set<std::string> topics(subscription.topics.begin(), subscription.topics.end());
  return {.instance_id = from.instance_id,
          .client_id = from.client_id,
          .client_host = from.client_host,
          .protocol_type = protocol_type,
          .session_timeout_ms = from.session_timeout_ms,
          .rebalance_timeout_ms = from.rebalance_timeout_ms,
          .topics = {topics.begin(), topics.end()},
          .protocols = from.protocols};
}

/// Assigns those of `partitions` that exist and are not `taken`; true if there were any.
bool Claim(const std::vector<TopicPartition>& partitions, const ClusterMetadata& metadata,
           std::set<PartitionKey>* taken, ConsumerRecord* record) {
  const size_t before = record->assigned.size();
  for (const TopicPartition& where : partitions) {
    const TopicCatalog::Topic topic = TopicCatalog::Find(metadata, where.topic);
    if (where.partition < 0 || where.partition >= topic.partitions) continue;
    const PartitionKey key{topic.id, where.partition};
    if (taken->insert(key).second) record->assigned[key] = record->epoch;
  }
  return record->assigned.size() > before;
}

Error Inconvertible(const std::string& why) {
  return {ErrorCode::kFailedPrecondition,
          "The group has classic members " + why + ": stop them first, or use another group."};
}

}  // namespace

// ---- conversions ----

Result<ConsumerGroupRecord> ConsumerGroup::FromClassic(const GroupRecord& classic,
                                                       const ClusterMetadata& metadata) {
  ConsumerGroupRecord converted{.head = {.epoch = classic.generation,
                                         .assignment_epoch = classic.generation,
                                         .protocol_type = classic.protocol_type}};
  std::set<PartitionKey> taken;
  std::map<std::string, std::vector<TopicPartition>> still_owned;
  for (const MemberRecord& member : classic.members) {
    auto subscription = SubscriptionIn(member.protocols, classic.protocol_type);
    const auto assigned = DecodeAssignment(member.assignment);
    if (!subscription || !assigned) return Inconvertible("that are no consumers");
    if (!IsStockAssignor(classic.protocol) && CarriesUserData(member.assignment)) {
      return Inconvertible("whose assignor sends data of its own");
    }
    ConsumerRecord& record = converted.members[member.member_id];
    record.says = ProfileOf(member, classic.protocol_type, *subscription);
    record.epoch = classic.generation;
    Claim(*assigned, metadata, &taken, &record);
    still_owned[member.member_id] = std::move(subscription->owned);
  }
  // In the middle of a rebalance a cooperative member reads partitions that are assigned to nobody.
  for (auto& [id, record] : converted.members) {
    record.must_rejoin = Claim(still_owned[id], metadata, &taken, &record);
    for (const auto& [key, since] : record.assigned) record.target.push_back(key);
  }
  return converted;
}

bool ConsumerGroup::HasOnlyClassicMembers() const {
  return std::ranges::all_of(
      members_, [](const Entry& entry) { return entry.second.record.says.is_classic(); });
}

/// A classic group has one generation, so this waits until all members have the same epoch. Else
/// some would be fenced, and lose their partitions without a commit.
std::optional<GroupRecord> ConsumerGroup::ToClassic() const {
  if (members_.empty() || !HasOnlyClassicMembers() || targets_in_doubt_ || !journal_.IsClean() ||
      state() != GroupState::kStable) {
    return std::nullopt;
  }
  const auto& [leader, first] = *members_.begin();
  GroupRecord classic{.generation = head_.epoch,
                      .protocol_type = first.record.says.protocol_type,
                      .protocol = {},
                      .leader = leader,
                      .members = {}};
  const std::vector<GroupProtocol>& offered = first.record.says.protocols;
  const auto common = std::ranges::find_if(offered, [this](const GroupProtocol& protocol) {
    return std::ranges::all_of(members_, [&protocol](const Entry& entry) {
      return Knows(entry.second.record.says, protocol.name);
    });
  });
  if (common == offered.end()) return std::nullopt;
  classic.protocol = common->name;
  for (const auto& [id, member] : members_) {
    const MemberProfile& says = member.record.says;
    classic.members.push_back(
        {.member_id = id,
         .instance_id = says.instance_id,
         .client_id = says.client_id,
         .client_host = says.client_host,
         .session_timeout_ms = says.session_timeout_ms,
         .rebalance_timeout_ms = says.rebalance_timeout_ms,
         .protocols = says.protocols,
         .assignment = EncodeAssignment(ByName(ByTopic(member.record.assigned)))});
  }
  return classic;
}

// ---- calls ----

GroupError ConsumerGroup::CheckJoin(const JoinGroup& request, bool owns_any) {
  if (IsCrowded()) return GroupError::kLoading;
  const auto former = FindFormer(request.member_id, request.instance_id);
  if (!request.member_id.empty()) {
    const GroupError error = Identify(request.member_id, request.instance_id);
    // One that was just told its id is unknown too. But what an unknown one reads is another's.
    if (error != GroupError::kNone && (request.instance_id || owns_any)) return error;
    if (error == GroupError::kNone && !former->second.record.says.is_classic()) {
      return GroupError::kUnknownMember;
    }
  }
  // The classic members must be able to form a classic group again.
  const auto all_know = [&](const GroupProtocol& protocol) {
    return std::ranges::all_of(members_, [&](const Entry& entry) {
      const MemberProfile& says = entry.second.record.says;
      if (!says.is_classic() || (former != members_.end() && &entry == &*former)) return true;
      return says.protocol_type == request.protocol_type && Knows(says, protocol.name);
    });
  };
  return std::ranges::any_of(request.protocols, all_know) ? GroupError::kNone
                                                          : GroupError::kInconsistentProtocol;
}

void ConsumerGroup::Join(JoinGroup request, const Moment& now, Callback<JoinedGroup> done) {
  LearnNames(*now.metadata);
  const auto refuse = [&](GroupError error) {
    done({.error = error, .member_id = request.member_id, .members = {}});
  };
  GroupError error = CheckTermsOfJoin(request, options_);
  if (error != GroupError::kNone) return refuse(error);
  const auto subscription = SubscriptionIn(request.protocols, request.protocol_type);
  if (!subscription) return refuse(GroupError::kInconsistentProtocol);
  error = CheckJoin(request, !subscription->owned.empty());
  if (error != GroupError::kNone) return refuse(error);
  if (request.member_id.empty()) {
    request.member_id = MakeMemberId(request, random_);
    if (request.must_know_its_id && !request.instance_id) {
      return refuse(GroupError::kMemberIdRequired);
    }
  }
  const std::string& id = request.member_id;
  error =
      Seat(id, ProfileOf(request, request.protocol_type, *subscription), {}, nullptr, now).error;
  if (error != GroupError::kNone) return refuse(error);

  Entry& entry = *members_.find(id);
  Member& member = entry.second;
  KeepAlive(&member, now.us);
  AssignIfDue(now);
  std::vector<PartitionsOfTopic> owned;
  for (const TopicPartition& where : subscription->owned) {
    owned.push_back({.id = {}, .name = where.topic, .partitions = {where.partition}});
  }
  if (member.record.revoking.empty()) member.release_due_us = kNever;
  if (std::exchange(member.record.must_rejoin, false)) Touch(entry);
  Advance(entry, KeysOf(member, owned), now.us);
  AnswerWhenWritten(id,
                    JoinedGroup{.generation = member.record.epoch,
                                .protocol_type = request.protocol_type,
                                .protocol = request.protocols.front().name,
                                .leader = {},
                                .member_id = id,
                                .members = {}},
                    std::move(done));
}

GroupError ConsumerGroup::CheckClassic(const GroupMembership& caller) const {
  if (caller.member_id.empty()) return GroupError::kUnknownMember;  // see Group::CheckMember
  const GroupError error = Identify(caller.member_id, caller.instance_id);
  if (error != GroupError::kNone) return error;
  const ConsumerRecord& record = members_.at(caller.member_id).record;
  if (!record.says.is_classic()) return GroupError::kUnknownMember;
  return caller.generation == record.epoch ? GroupError::kNone : GroupError::kIllegalGeneration;
}

void ConsumerGroup::Sync(const SyncGroup& request, const Moment& now, Callback<SyncedGroup> done) {
  LearnNames(*now.metadata);
  const GroupError error = IsCrowded() ? GroupError::kLoading
                                       : CheckClassic({.group = {},
                                                       .generation = request.generation,
                                                       .member_id = request.member_id,
                                                       .instance_id = request.instance_id});
  if (error != GroupError::kNone) return done({.error = error});
  Member& member = members_.at(request.member_id);
  const MemberProfile& says = member.record.says;
  // It may have joined before the conversion, when the group chose the protocol.
  const std::string protocol = request.protocol.value_or(says.protocols.front().name);
  if (request.protocol_type.value_or(says.protocol_type) != says.protocol_type ||
      !Knows(says, protocol)) {
    return done({.error = GroupError::kInconsistentProtocol});
  }
  KeepAlive(&member, now.us);
  AnswerWhenWritten(
      request.member_id,
      SyncedGroup{.protocol_type = says.protocol_type,
                  .protocol = protocol,
                  .assignment = EncodeAssignment(ByName(ByTopic(member.record.assigned)))},
      std::move(done));
}

/// An eager member pauses all its partitions for a join, so it is spared one that moves none.
bool ConsumerGroup::MustRejoin(const ConsumerRecord& record) const {
  if (record.must_rejoin || !record.revoking.empty()) return true;
  for (const auto& [key, since] : record.assigned) {
    if (!std::ranges::binary_search(record.target, key)) return true;
  }
  for (const PartitionKey& key : record.target) {
    if (!held_.contains(key)) return true;
  }
  return record.epoch != head_.assignment_epoch && HasOnlyClassicMembers();
}

GroupError ConsumerGroup::Heartbeat(const GroupMembership& caller, const Moment& now) {
  LearnNames(*now.metadata);
  if (const GroupError error = CheckClassic(caller); error != GroupError::kNone) return error;
  Member& member = members_.at(caller.member_id);
  KeepAlive(&member, now.us);
  AssignIfDue(now);
  if (!MustRejoin(member.record)) {
    member.release_due_us = kNever;
    return GroupError::kNone;
  }
  StartReleaseTimer(&member, now.us);
  return GroupError::kRebalanceInProgress;
}

}  // namespace jangada::server::groups
