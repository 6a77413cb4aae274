// Who the members of a ConsumerGroup are: how they come, what they say of themselves, how they go.
#include "server/groups/consumer_group.h"

#include <algorithm>
#include <utility>

#include "server/cluster/topic_config.h"
#include "server/groups/assignor.h"
#include "server/groups/consumer_protocol.h"

namespace jangada::server::groups {
namespace {

/// A group of up to 1,000 members sends 200 heartbeats a second at most while it is stable.
constexpr int64_t kIntervalMsPerMember = 5;
constexpr int64_t kMinIntervalMs = 500;
constexpr int64_t kMaxIntervalMs = 5'000;
/// A member that waits for something asks so many times as often.
constexpr int64_t kHaste = 5;

/// Why the request can't be served in any group; empty: it can.
std::string FaultOf(const ConsumerHeartbeat& request) {
  if (request.epoch < kAwayEpoch) return "The member epoch must be -2 or more.";
  if (request.instance_id && request.instance_id->empty()) return "The instance id is empty.";
  if (request.epoch != kJoinEpoch) {
    return request.member_id.empty() ? "Only a joining member may leave out its id." : "";
  }
  if (!request.rebalance_timeout_ms) return "A joining member must name its rebalance timeout.";
  if (!request.topics && !request.pattern) return "A joining member must name topics or a pattern.";
  const bool owns = request.owned && std::ranges::any_of(*request.owned, [](const auto& topic) {
                      return !topic.partitions.empty();
                    });
  return owns ? "A joining member must have given up its partitions." : "";
}

/// `says`, with what the request changes of it.
MemberProfile Updated(MemberProfile says, const ConsumerHeartbeat& request) {
  says.client_id = request.client_id;
  says.client_host = request.client_host;
  says.protocol_type = request.by_grpc ? kGrpcProtocolType : kConsumerProtocolType;
  if (request.rack) says.rack = request.rack;
  says.session_timeout_ms = request.session_timeout_ms.value_or(says.session_timeout_ms);
  says.rebalance_timeout_ms = request.rebalance_timeout_ms.value_or(says.rebalance_timeout_ms);
  if (request.pattern) says.pattern = *request.pattern;
  if (request.assignor) says.assignor = *request.assignor;
  if (request.topics) says.topics = *request.topics;
  return says;
}

/// Ascending, once each, and without names that no topic can have.
void Normalize(std::vector<std::string>* topics) {
  std::erase_if(*topics, [](const std::string& name) { return name.size() > kMaxTopicNameBytes; });
  std::ranges::sort(*topics);
  topics->erase(std::ranges::unique(*topics).begin(), topics->end());
}

}  // namespace

ConsumerGroup::ConsumerGroup(const GroupOptions& options, Random& random,
                             const ConsumerGroupRecord& record, int64_t now_us)
    : random_(random), options_(options), head_(record.head), notes_(record.head.last_rebalance) {
  for (const auto& [id, kept] : record.members) {
    Entry& entry = *members_.try_emplace(id).first;
    Member& member = entry.second;
    member.record = kept;
    member.commits = CommitOrder(now_us);
    member.confirmation_due_us = now_us + kConfirmationUs;
    KeepAlive(&member, now_us);
    if (!kept.revoking.empty()) StartReleaseTimer(&member, now_us);
    if (kept.says.instance_id) statics_[*kept.says.instance_id] = id;
    for (const auto& [key, since] : kept.assigned) held_.insert(key);
    for (const auto& [key, since] : kept.revoking) held_.insert(key);
    CountBytes(entry);
  }
}

// ---- heartbeats ----

bool ConsumerGroup::Reconcile(ConsumerHeartbeat request, const Moment& now,
                              Callback<ConsumerAnswer> done) {
  LearnNames(*now.metadata);
  Refusal refusal = CheckSender(request);
  if (!refusal.refuses() && request.epoch >= kJoinEpoch) {
    if (request.member_id.empty()) request.member_id = Uuid::Make(random_).ToString();
    refusal = TakeProfile(request, now);
  }
  if (refusal.refuses()) {
    done({.error = refusal.error, .message = std::move(refusal.message)});
    return false;
  }
  const std::string& id = request.member_id;
  if (request.epoch < kJoinEpoch) {
    Depart(request, now.us);
    AnswerWhenWritten(id, ConsumerAnswer{.member_id = id, .epoch = request.epoch}, std::move(done));
    return true;
  }
  Entry& entry = *members_.find(id);
  Member& member = entry.second;
  KeepAlive(&member, now.us);
  AssignIfDue(now);
  if (request.epoch == kJoinEpoch) {
    member.confirmation_due_us = 0;  // it owns nothing, and has no assignment on its way
    Advance(entry, PartitionSet(), now.us);
    member.confirmed = false;
  } else if (request.epoch < member.record.epoch) {
    // An answer was lost, or this request is late. What it says of its partitions may be outdated.
    member.confirmed = false;
    member.confirmation_due_us = now.us + kConfirmationUs;
  } else {
    Advance(entry, request.owned ? std::optional(KeysOf(member, *request.owned)) : std::nullopt,
            now.us);
  }
  ConsumerAnswer answer = AnswerFor(entry);
  // Clients say everything again after an error, which may have been a lost answer.
  if (request.topics || request.pattern) answer.assignment = ByTopic(member.record.assigned);
  AnswerWhenWritten(id, std::move(answer), std::move(done));
  return true;
}

ConsumerAnswer ConsumerGroup::AnswerFor(const Entry& entry) const {
  const auto& [id, member] = entry;
  const ConsumerRecord& record = member.record;
  const bool waits = targets_in_doubt_ || !HasTarget(record);
  int64_t interval_ms = std::clamp(kIntervalMsPerMember * static_cast<int64_t>(members_.size()),
                                   kMinIntervalMs, kMaxIntervalMs);
  if (waits) interval_ms /= kHaste;
  interval_ms = std::clamp<int64_t>(SessionUs(member) / 3'000, 1, interval_ms);
  ConsumerAnswer answer{.member_id = id,
                        .epoch = record.epoch,
                        .interval_ms = static_cast<int32_t>(interval_ms),
                        .awaits_more = waits};
  if (!member.confirmed) answer.assignment = ByTopic(record.assigned);
  return answer;
}

GroupError ConsumerGroup::Identify(const std::string& id,
                                   const std::optional<std::string>& instance_id) const {
  if (!instance_id) return members_.contains(id) ? GroupError::kNone : GroupError::kUnknownMember;
  const auto known = statics_.find(*instance_id);
  if (known == statics_.end()) return GroupError::kUnknownMember;
  return known->second == id ? GroupError::kNone : GroupError::kFencedInstance;
}

/// A member has one call under way, and perhaps another that leaves.
bool ConsumerGroup::IsCrowded() const { return journal_.waits() > 2 * options_.max_members; }

ConsumerGroup::Refusal ConsumerGroup::CheckSender(const ConsumerHeartbeat& request) const {
  if (std::string fault = FaultOf(request); !fault.empty()) {
    return {GroupError::kInvalidRequest, std::move(fault)};
  }
  if (IsCrowded()) return {GroupError::kLoading};
  const GroupError error = Identify(request.member_id, request.instance_id);
  if (request.epoch == kJoinEpoch) {
    if (error != GroupError::kFencedInstance || !request.instance_id || request.by_grpc) return {};
    const ConsumerRecord& holder = members_.at(statics_.at(*request.instance_id)).record;
    if (holder.away || holder.says.is_classic()) return {};
    return {GroupError::kUnreleasedInstance,
            "Another member has this group.instance.id: stop it, or wait until its session ends."};
  }
  if (error != GroupError::kNone) return {error};
  const Member& member = members_.at(request.member_id);
  const ConsumerRecord& record = member.record;
  if (record.says.is_classic()) return {GroupError::kUnknownMember};
  if (request.epoch < kJoinEpoch) return {};
  if (record.away || request.epoch > record.epoch) return {GroupError::kFencedEpoch};
  if (request.epoch == record.epoch || !request.owned) return {};
  // An older epoch does no harm while the member reads nothing that may be another's.
  const auto is_its_own = [&record](const PartitionKey& key) {
    return record.assigned.contains(key) || record.revoking.contains(key);
  };
  if (std::ranges::all_of(KeysOf(member, *request.owned), is_its_own)) return {};
  return {GroupError::kFencedEpoch};
}

// ---- coming ----

ConsumerGroup::Members::iterator ConsumerGroup::FindFormer(
    const std::string& id, const std::optional<std::string>& instance) {
  const auto known = instance ? statics_.find(*instance) : statics_.end();
  return members_.find(known == statics_.end() ? id : known->second);
}

ConsumerGroup::Refusal ConsumerGroup::TakeProfile(const ConsumerHeartbeat& request,
                                                  const Moment& now) {
  if (request.assignor && !IsAssignor(*request.assignor)) {
    return {GroupError::kUnsupportedAssignor, "The assignors here are uniform and range."};
  }
  if (const auto& ms = request.session_timeout_ms;
      ms && (*ms * 1000 < options_.min_session_us || *ms * 1000 > options_.max_session_us)) {
    return {GroupError::kInvalidSessionTimeout};
  }
  const PatternMatch* const match = request.match ? &*request.match : nullptr;
  CHECK(match != nullptr || request.pattern.value_or("").empty());
  if (match != nullptr && !match->fault.empty()) return {GroupError::kInvalidPattern, match->fault};
  if (request.epoch == kJoinEpoch) {
    return Seat(request.member_id, Updated({.instance_id = request.instance_id}, request),
                request.viewer, match, now);
  }
  const Member& member = members_.at(request.member_id);
  const MemberProfile& says = member.record.says;
  const bool tells = request.topics || request.pattern || request.assignor || request.rack ||
                     request.rebalance_timeout_ms;
  const bool must_match = !says.pattern.empty() && !member.viewer;
  if (!tells && !must_match) return {};
  return Seat(request.member_id, Updated(says, request), request.viewer, match, now);
}

/// Makes `id` a member that says this: a new one, the same as before, or a static one's successor.
ConsumerGroup::Refusal ConsumerGroup::Seat(const std::string& id, MemberProfile says,
                                           const TopicViewer& viewer, const PatternMatch* match,
                                           const Moment& now) {
  Normalize(&says.topics);
  const auto former = FindFormer(id, says.instance_id);
  const bool is_new = former == members_.end();
  const bool is_same = !is_new && former->first == id && !former->second.record.away &&
                       former->second.record.says == says;
  if (is_same && (says.pattern.empty() || former->second.viewer)) return {};
  const TopicNames matches = match == nullptr ? nullptr : match->topics;
  Refusal refusal = CheckRoom(is_new ? nullptr : &former->second, says, matches, now);
  if (refusal.refuses()) return refusal;

  if (!is_new && former->first != id) {
    if (const auto twin = members_.find(id); twin != members_.end()) {
      Remove(twin, RebalanceCause::kMemberLeft);
    }
    journal_.Note(former->first);
    auto node = members_.extract(former);
    node.key() = id;
    members_.insert(std::move(node));
  }
  Entry& entry = *members_.try_emplace(id).first;
  Member& member = entry.second;
  const MemberProfile& said = member.record.says;
  if (is_new) {
    StartRebalance(RebalanceCause::kMemberJoined, id);
  } else if (said.topics != says.topics || said.pattern != says.pattern ||
             said.assignor != says.assignor) {
    StartRebalance(RebalanceCause::kSubscriptionChanged, id);
  }
  if (said.instance_id) statics_.erase(*said.instance_id);
  if (says.instance_id) statics_[*says.instance_id] = id;
  if (says.pattern.empty()) {
    member.viewer.reset();
    SetMatches(&member, {});
  } else {
    member.viewer = viewer;
    if (match != nullptr) SetMatches(&member, *match);
    if (match == nullptr || match->metadata_version < now.metadata->version) must_match_ = true;
  }
  member.record.says = std::move(says);
  member.record.away = false;
  is_same ? CountBytes(entry) : Touch(entry);
  return {};
}

ConsumerGroup::Refusal ConsumerGroup::CheckRoom(const Member* former, const MemberProfile& says,
                                                const TopicNames& matches,
                                                const Moment& now) const {
  if (former == nullptr && members_.size() >= options_.max_members) {
    return {GroupError::kGroupFull, "The group has as many members as groups.max_members allows."};
  }
  if (!says.pattern.empty()) {
    std::set<std::string_view> patterns = {says.pattern};
    for (const auto& [id, member] : members_) {
      const std::string& pattern = member.record.says.pattern;
      if (&member != former && !pattern.empty()) patterns.insert(pattern);
    }
    if (patterns.size() > kMaxPatterns) {
      return {GroupError::kGroupFull, "The members of a group may use " +
                                          std::to_string(kMaxPatterns) + " different patterns."};
    }
  }
  const std::vector<std::string> none;
  const auto& new_matches = matches == nullptr || matches_.Has(matches) ? none : *matches;
  size_t takes = BytesOf(says) + BytesOf(new_matches);
  const size_t frees = former == nullptr ? 0 : BytesOf(former->record.says);
  // Each partition that is new to the group will be in a target and in an assignment.
  for (const std::vector<std::string>* names : {&says.topics, &new_matches}) {
    for (const std::string& name : *names) {
      if (catalog_.subscribed().contains(name)) continue;
      const auto count = static_cast<size_t>(TopicCatalog::Find(*now.metadata, name).partitions);
      takes += 2 * kPartitionBytes * count;
    }
  }
  if (HasRoom(frees, takes, now)) return {};
  return {GroupError::kGroupFull,
          "The group has no room for this subscription: name fewer topics, or divide the group."};
}

bool ConsumerGroup::HasRoom(size_t frees, size_t takes, const Moment& now) const {
  return takes <= frees || (takes - frees <= now.room && bytes() + takes - frees <= kMaxGroupBytes);
}

// ---- going ----

void ConsumerGroup::Depart(const ConsumerHeartbeat& request, int64_t now_us) {
  const auto found = members_.find(request.member_id);
  Member& member = found->second;
  if (request.epoch == kLeaveEpoch || !member.record.says.instance_id) {
    return Remove(found, RebalanceCause::kMemberLeft);
  }
  member.record.away = true;
  KeepAlive(&member, now_us);
  Advance(*found, PartitionSet(), now_us);
  Touch(*found);
}

LeftGroup ConsumerGroup::Leave(const LeaveGroup& request) {
  LeftGroup left;
  for (const LeaveGroup::Member& leaving : request.members) {
    const auto found = FindFormer(leaving.member_id, leaving.instance_id);
    const bool by_instance = leaving.member_id.empty() && found != members_.end();
    left.members.push_back(by_instance ? GroupError::kNone
                                       : Identify(leaving.member_id, leaving.instance_id));
    if (left.members.back() == GroupError::kNone) Remove(found, RebalanceCause::kMemberLeft);
  }
  return left;
}

void ConsumerGroup::Remove(Members::iterator member, RebalanceCause cause) {
  const auto node = members_.extract(member);
  const ConsumerRecord& record = node.mapped().record;
  for (const auto& [key, since] : record.assigned) held_.erase(key);
  for (const auto& [key, since] : record.revoking) held_.erase(key);
  if (record.says.instance_id) statics_.erase(*record.says.instance_id);
  bytes_ -= node.mapped().bytes;
  matches_.Release(node.mapped().matches);
  journal_.Note(node.key());
  notes_.NoteRemoval(cause);
  StartRebalance(cause, node.key());
  if (members_.empty()) head_.assignment_epoch = head_.epoch;
}

// ---- commits ----

/// A member may commit in each epoch in which it owned the partition (KIP-1251): its epoch moves on
/// with every rebalance, while its commits are on their way.
GroupError ConsumerGroup::CheckCommit(const CommitOffsets& request, const Moment& now) {
  const GroupMembership& caller = request.member;
  if (caller.generation < 0 && members_.empty()) return GroupError::kNone;
  if (caller.member_id.empty()) return GroupError::kUnknownMember;  // see Group::CheckMember
  const GroupError error = Identify(caller.member_id, caller.instance_id);
  if (error != GroupError::kNone) return error;
  Member& member = members_.at(caller.member_id);
  const ConsumerRecord& record = member.record;
  const bool classic = record.says.is_classic();
  if (classic) KeepAlive(&member, now.us);
  const GroupError stale = classic ? GroupError::kIllegalGeneration : GroupError::kStaleEpoch;
  if (record.away || caller.generation > record.epoch) return stale;
  // Classic clients would repeat a commit for ever that is refused for its topic.
  const auto is_replaced = [&](const OffsetToCommit& offset) {
    return HoldsReplacedTopic(caller.member_id, offset.where, *now.metadata) &&
           now.metadata->FindTopic(offset.where.topic) != nullptr;
  };
  if (classic && std::ranges::any_of(request.offsets, is_replaced)) return stale;
  if (caller.generation == record.epoch) return GroupError::kNone;
  const auto owned_then = [&](const OffsetToCommit& offset) {
    const PartitionKey key{TopicCatalog::Find(*now.metadata, offset.where.topic).id,
                           offset.where.partition};
    const HeldPartitions& held = record.revoking.contains(key) ? record.revoking : record.assigned;
    const auto found = held.find(key);
    return found != held.end() && found->second <= caller.generation;
  };
  return std::ranges::all_of(request.offsets, owned_then) ? GroupError::kNone : stale;
}

CommitOrder* ConsumerGroup::CommitOrderOf(const std::string& member_id) {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second.commits;
}

// ---- time ----

int64_t ConsumerGroup::SessionUs(const Member& member) const {
  const int64_t own_ms = member.record.says.session_timeout_ms;
  return own_ms > 0 ? own_ms * 1000 : options_.consumer_session_us;
}

void ConsumerGroup::KeepAlive(Member* member, int64_t now_us) {
  member->session_due_us = now_us + SessionUs(*member);
  due_us_ = std::min(due_us_, member->session_due_us);
}

void ConsumerGroup::StartReleaseTimer(Member* member, int64_t now_us) {
  if (member->release_due_us != kNever) return;
  member->release_due_us =
      now_us + std::max(member->record.says.rebalance_timeout_ms * 1000, kMinRebalanceUs);
  due_us_ = std::min(due_us_, member->release_due_us);
}

void ConsumerGroup::OnTime(int64_t now_us) {
  journal_.OnTime(now_us);
  due_us_ = kNever;
  for (auto next = members_.begin(); next != members_.end();) {
    const auto here = next++;
    const Member& member = here->second;
    if (member.session_due_us <= now_us) {
      Remove(here, RebalanceCause::kSessionExpired);
    } else if (member.release_due_us <= now_us) {
      Remove(here, RebalanceCause::kRebalanceTimedOut);
    } else {
      due_us_ = std::min({due_us_, member.session_due_us, member.release_due_us});
    }
  }
}

std::optional<int64_t> ConsumerGroup::next_due_us() const {
  const int64_t due_us = std::min(due_us_, journal_.next_due_us().value_or(kNever));
  return due_us == kNever ? std::nullopt : std::optional(due_us);
}

// ---- the log ----

void ConsumerGroup::CountBytes(Entry& entry) {
  auto& [id, member] = entry;
  bytes_ -= member.bytes;
  member.bytes = id.size() + BytesOf(member.record);
  bytes_ += member.bytes;
}

void ConsumerGroup::Touch(Entry& entry) {
  CountBytes(entry);
  journal_.Note(entry.first);
}

void ConsumerGroup::ReplaceLogged() {
  replaces_logged_ = true;
  journal_.Note();
  for (const auto& [id, member] : members_) journal_.Note(id);
}

std::optional<ChangeConsumerGroup> ConsumerGroup::TakeChange() {
  const std::optional<std::set<std::string>> ids = journal_.Take();
  if (!ids) return std::nullopt;
  head_.last_rebalance = notes_.last();
  if (!members_.empty()) {
    const bool only_grpc = std::ranges::all_of(members_, [](const Entry& entry) {
      return entry.second.record.says.protocol_type == kGrpcProtocolType;
    });
    head_.protocol_type = only_grpc ? kGrpcProtocolType : kConsumerProtocolType;
  }
  ChangeConsumerGroup change{.metadata_version = catalog_.version().value_or(0),
                             .replaces = replaces_logged_,
                             .head = head_};
  for (const std::string& id : *ids) {
    const auto found = members_.find(id);
    std::optional<ConsumerRecord>& written = change.members[id];
    if (found != members_.end()) written = found->second.record;
  }
  return change;
}

void ConsumerGroup::OnRecorded(GroupError fate, int64_t now_us) {
  if (fate == GroupError::kNone) replaces_logged_ = false;
  journal_.OnWritten(fate, now_us);
}

}  // namespace jangada::server::groups
