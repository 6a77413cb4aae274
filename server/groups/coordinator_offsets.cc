// Committed offsets of a coordinator: commits, reads, and what makes them go: deletion by their
// group or topic, and expiry. And what is asked of whole groups.

#include <algorithm>
#include <iterator>

#include "base/log.h"
#include "server/groups/consumer_protocol.h"
#include "server/groups/coordinator.h"
#include "server/groups/group_troubles.h"

namespace jangada::server::groups {
namespace {

constexpr size_t kExpireAtOnce = 1000;  // groups in one entry
/// A group without offsets has nothing to come back for.
constexpr int64_t kKeepWithoutOffsetsMs = 600'000;

/// The topic of that partition; nullptr if there is none.
const TopicInfo* TopicOf(const ClusterMetadata& metadata, const TopicPartition& where) {
  const auto found = metadata.topics.find(where.topic);
  if (found == metadata.topics.end()) return nullptr;
  const TopicInfo& topic = *found->second;
  const bool has =
      where.partition >= 0 && static_cast<size_t>(where.partition) < topic.partitions.size();
  return has ? &topic : nullptr;
}

/// Whether the group's offsets under that name belong to a topic in the trash.
bool HasOffsetsInTrash(const ClusterMetadata& metadata, const KeptGroup* group,
                       const std::string& name) {
  if (group == nullptr) return false;
  const auto found = group->topics.find(name);
  return found != group->topics.end() && metadata.trash.contains(found->second.topic_id);
}

}  // namespace

// ---- commits ----

GroupError Coordinator::CheckCommitter(const CommitOffsets& request) {
  const GroupMembership& member = request.member;
  if (ConsumerGroup* consumers = FindConsumers(member.group)) {
    return consumers->CheckCommit(request, Now());
  }
  FenceReadersOfReplacedTopics(member.group);
  if (Group* group = FindLive(member.group)) {
    const GroupError error = group->CheckCommit(member, context_.executor.NowUs());
    Settle(member.group);
    return error;
  }
  if (member.generation < 0) return GroupError::kNone;
  return state_.Find(member.group) == nullptr ? GroupError::kIllegalGeneration
                                              : GroupError::kUnknownMember;
}

bool Coordinator::HoldsReplacedTopic(const GroupMembership& member, const TopicPartition& where,
                                     const ClusterMetadata& metadata) {
  const auto live = live_.find(member.group);
  const TopicInfo* const topic = TopicOf(metadata, where);
  if (live == live_.end() || member.member_id.empty() || topic == nullptr) return false;
  if (live->second.consumers) {
    return live->second.consumers->HoldsReplacedTopic(member.member_id, where, metadata);
  }
  // The metadata may have changed since the classic group's members were checked.
  const TopicIdsByName& assigned = live->second.topics.ids();
  const auto found = assigned.find(where.topic);
  return found != assigned.end() && !found->second.IsZero() && found->second != topic->id;
}

CommitOrder* Coordinator::CommitOrderOf(const CommitOffsets& request) {
  const auto live = live_.find(request.member.group);
  if (!request.connected_us || live == live_.end()) return nullptr;
  return live->second.With(
      [&](auto& group) { return group.CommitOrderOf(request.member.member_id); });
}

bool Coordinator::Rewinds(const CommitOffsets& request) const {
  const ClusterMetadataPtr metadata = options_.metadata();
  return std::ranges::any_of(request.offsets, [&](const OffsetToCommit& offset) {
    const TopicInfo* const topic = TopicOf(*metadata, offset.where);
    if (topic == nullptr) return false;
    const OffsetRecord* kept = state_.FindOffset(request.member.group, offset.where, topic->id);
    return kept != nullptr && offset.offset < kept->offset;
  });
}

/// Where the shard is full, what is there may still move on.
GroupError Coordinator::CheckOffset(const ClusterMetadata& metadata, const std::string& group,
                                    const OffsetToCommit& offset, bool is_full) const {
  const TopicInfo* const topic = TopicOf(metadata, offset.where);
  if (topic == nullptr) return GroupError::kUnknownTopic;
  if (!offset.topic_id.IsZero() && offset.topic_id != topic->id) return GroupError::kTopicReplaced;
  if (offset.metadata.size() > kMaxOffsetMetadataBytes) return GroupError::kMetadataTooLarge;
  if (!is_full) return GroupError::kNone;
  const OffsetRecord* const kept = state_.FindOffset(group, offset.where, topic->id);
  const bool grows = kept == nullptr || offset.metadata.size() > kept->metadata.size();
  return grows ? GroupError::kTooLarge : GroupError::kNone;
}

void Coordinator::Commit(CommitOffsets request, Callback<OffsetErrors> done) {
  GroupError error = CheckGroup(request.member.group);
  if (error == GroupError::kNone && options_.metadata()->version < state_.metadata_version()) {
    error = GroupError::kLoading;
  }
  if (error == GroupError::kNone) error = CheckCommitter(request);
  if (error != GroupError::kNone) return done({.error = error, .each = {}});
  CommitOrder::Ticket ticket;
  if (CommitOrder* const order = CommitOrderOf(request)) {
    if (order->IsLate(*request.connected_us, Rewinds(request))) {
      log::Info("refused a commit over a member's former connection id=\"{}\" member=\"{}\"",
                ForLog(request.member.group), ForLog(request.member.member_id));
      return done({.error = GroupError::kLateCommit, .each = {}});
    }
    ticket = order->Enter(*request.connected_us);
  }
  WriteOffsets(std::move(request), std::nullopt,
               [ticket = std::move(ticket), done = std::move(done)](OffsetErrors errors) mutable {
                 ticket.reset();
                 done(std::move(errors));
               });
}

void Coordinator::WriteOffsets(CommitOffsets request, std::optional<int64_t> producer_id,
                               Callback<OffsetErrors> done) {
  const ClusterMetadataPtr metadata = options_.metadata();
  OffsetErrors answer;
  CommitCommand command{.group = request.member.group,
                        .at_ms = context_.DateMs(),
                        .metadata_version = metadata->version,
                        .topics = {}};
  const bool is_full = IsFullFor(OwnerOf(command.group, request.owner));
  size_t bytes = 0;
  for (OffsetToCommit& offset : request.offsets) {
    answer.each.push_back(HoldsReplacedTopic(request.member, offset.where, *metadata)
                              ? GroupError::kTopicReplaced
                              : CheckOffset(*metadata, command.group, offset, is_full));
    if (answer.each.back() != GroupError::kNone) continue;
    bytes += offset.metadata.size() + sizeof(OffsetRecord);
    TopicOffsets& topic = command.topics[offset.where.topic];
    topic.topic_id = TopicOf(*metadata, offset.where)->id;
    topic.partitions[offset.where.partition] = {.offset = offset.offset,
                                                .leader_epoch = offset.leader_epoch,
                                                .metadata = std::move(offset.metadata),
                                                .commit_ms = command.at_ms};
  }
  if (std::ranges::count(answer.each, GroupError::kTooLarge) > 0) NoteFull();
  if (bytes > kMaxCommandBytes ||
      std::ranges::count(answer.each, GroupError::kMetadataTooLarge) > 0) {
    troubles::Note(kCommitsTooLarge);
  }
  if (bytes > kMaxCommandBytes) return done({.error = GroupError::kTooLarge, .each = {}});
  if (command.topics.empty()) return done(std::move(answer));
  if (state_.Find(command.group) == nullptr) WriteOwner(command.group, request.owner);
  const Command written = producer_id ? Command(StageCommand{*producer_id, std::move(command)})
                                      : Command(std::move(command));
  Propose(written, [answer = std::move(answer), done = std::move(done)](GroupError fate) mutable {
    if (fate != GroupError::kNone) return done({.error = fate, .each = {}});
    done(std::move(answer));
  });
}

// ---- reads ----

void Coordinator::Fetch(FetchOffsets request, Callback<FetchedOffsets> done) {
  if (const GroupError error = CheckGroup(request.group); error != GroupError::kNone) {
    return done({.error = error, .offsets = {}});
  }
  replica_.ReadBarrier(lifetime_.Guard([this, request = std::move(request),
                                        done = std::move(done)](const Status& confirmed) mutable {
    if (!confirmed.ok()) {
      const bool moved = confirmed.error().code != ErrorCode::kUnavailable;
      return done(
          {.error = moved ? GroupError::kNotCoordinator : GroupError::kLoading, .offsets = {}});
    }
    ReadWhenStable(std::move(request), std::move(done));
  }));
}

/// Offsets of a topic that is gone are as if they were gone already. Where the request names a
/// topic whose offsets an undeletion would bring back, the answer is complete but carries
/// kUnknownTopic: it holds only if this node's metadata is current, which LocalGroups confirms.
FetchedOffsets Coordinator::Read(const FetchOffsets& request) {
  const ClusterMetadataPtr metadata = options_.metadata();
  if (metadata->version < state_.metadata_version()) {
    return {.error = GroupError::kLoading, .offsets = {}};
  }
  std::vector<TopicPartition> asked;
  if (request.where) {
    asked = *request.where;
  } else if (const KeptGroup* kept = state_.Find(request.group)) {
    for (const auto& [name, topic] : kept->topics) {
      for (const auto& [partition, offset] : topic.partitions) asked.push_back({name, partition});
    }
    if (request.wait_for_stable_us) {
      std::ranges::move(state_.staged().PartitionsOf(request.group), std::back_inserter(asked));
      std::ranges::sort(asked);
      asked.erase(std::ranges::unique(asked).begin(), asked.end());
    }
  }
  const auto left = request.where ? std::set<std::string>() : TopicsLeftBy(request.group);
  FetchedOffsets answer;
  for (TopicPartition& where : asked) {
    const TopicInfo* topic = TopicOf(*metadata, where);
    const OffsetRecord* kept =
        topic == nullptr ? nullptr : state_.FindOffset(request.group, where, topic->id);
    const bool unstable = topic != nullptr && state_.staged().Has(request.group, where, topic->id);
    const bool is_deleted_by_mirror =
        kept != nullptr && kept->leader_epoch == kMirroredOffsetEpoch && kept->offset < 0;
    if ((kept == nullptr || is_deleted_by_mirror) && !unstable && !request.where) continue;
    if (kept == nullptr && HasOffsetsInTrash(*metadata, state_.Find(request.group), where.topic)) {
      answer.error = GroupError::kUnknownTopic;
    }
    CommittedOffset& line = answer.offsets.emplace_back();
    line.where = std::move(where);
    line.unstable = unstable;
    line.is_topic_left = left.contains(line.where.topic);
    if (topic != nullptr) line.topic_id = topic->id;
    if (kept == nullptr) continue;
    line.offset = kept->offset;
    line.leader_epoch = kept->leader_epoch;
    line.metadata = kept->metadata;
  }
  return answer;
}

std::optional<std::set<std::string>> Coordinator::TopicsReadBy(const std::string& group) {
  if (ConsumerGroup* consumers = FindConsumers(group)) {
    return consumers->SubscribedTopics(*options_.metadata());
  }
  std::set<std::string> subscribed;
  const Group* live = FindLive(group);
  if (live == nullptr || live->size() == 0) return subscribed;
  const std::string& type = live->protocol_type();
  if (type != kConsumerProtocolType && type != kGrpcProtocolType) return std::nullopt;
  for (const std::string& metadata : live->Subscriptions()) {
    const auto topics = SubscribedTopics(metadata);
    if (topics) subscribed.insert(topics->begin(), topics->end());
  }
  return subscribed;
}

std::set<std::string> Coordinator::TopicsLeftBy(const std::string& group) {
  const KeptGroup* kept = state_.Find(group);
  if (kept == nullptr || kept->size() == 0) return {};
  const auto is_old = [oldest_ms = context_.DateMs() - options_.offsets_retention_ms](
                          const auto& one) { return one.second.commit_ms <= oldest_ms; };
  std::set<std::string> left;
  for (const auto& [name, topic] : kept->topics) {
    if (std::ranges::all_of(topic.partitions, is_old)) left.insert(name);
  }
  if (left.empty()) return left;
  const std::optional<std::set<std::string>> read = TopicsReadBy(group);
  if (!read || read->empty()) return {};  // nothing says that the members have moved on
  for (const std::string& topic : *read) left.erase(topic);
  return left;
}

// ---- deletion ----

void Coordinator::Delete(DeleteOffsets request, Callback<OffsetErrors> done) {
  GroupError error = CheckAssigning(request.group);
  if (error == GroupError::kNone && !live_.contains(request.group) &&
      state_.Find(request.group) == nullptr) {
    error = GroupError::kGroupNotFound;
  }
  if (error != GroupError::kNone) return done({.error = error, .each = {}});
  const std::optional<std::set<std::string>> subscribed = TopicsReadBy(request.group);
  // Whose members we can't read must have none.
  if (!subscribed) return done({.error = GroupError::kNonEmptyGroup, .each = {}});

  OffsetErrors answer;
  DeleteOffsetsCommand command{.group = request.group, .topics = {}};
  for (const TopicPartition& where : request.where) {
    const bool read = subscribed->contains(where.topic);
    answer.each.push_back(read ? GroupError::kSubscribed : GroupError::kNone);
    if (!read) command.topics[where.topic].push_back(where.partition);
  }
  if (command.topics.empty()) return done(std::move(answer));
  Propose(command, [answer = std::move(answer), done = std::move(done)](GroupError fate) mutable {
    if (fate != GroupError::kNone) return done({.error = fate, .each = {}});
    done(std::move(answer));
  });
}

void Coordinator::DeleteGroup(const std::string& group, Callback<GroupError> done) {
  if (const GroupError error = CheckGroup(group); error != GroupError::kNone) return done(error);
  const auto live = live_.find(group);
  if (live != live_.end() && live->second.counted.members > 0)
    return done(GroupError::kNonEmptyGroup);
  if (state_.Find(group) == nullptr) return done(GroupError::kGroupNotFound);
  log::Info("deleting consumer group id=\"{}\"", ForLog(group));
  Propose(DeleteGroupCommand{group}, std::move(done));
}

// ---- what can be seen ----

void Coordinator::Describe(const std::string& group, Callback<GroupDescription> done) {
  GroupDescription description{
      .error = CheckAssigning(group), .protocol_type = {}, .protocol = {}, .members = {}};
  if (description.error != GroupError::kNone) return done(std::move(description));
  if (const Group* live = FindLive(group)) return done(live->Describe());
  if (ConsumerGroup* consumers = FindConsumers(group)) {
    return done(consumers->Describe(*options_.metadata()));
  }
  if (const KeptGroup* kept = state_.Find(group)) {
    description.state = GroupState::kEmpty;
    description.protocol_type = kept->record.protocol_type;
    description.type = kept->type();
    description.epoch = description.assignment_epoch = kept->record.generation;
    if (kept->consumers) {
      description.protocol = kept->consumers->head.assignor;
      description.last_rebalance = kept->consumers->head.last_rebalance;
    }
  }
  done(std::move(description));
}

GroupList Coordinator::List() const {
  GroupList list{.error = CheckServing(), .groups = {}};
  if (list.error != GroupError::kNone) return list;
  for (const auto& [id, live] : live_) {
    ListedGroup& line = list.groups.emplace_back(live.With(
        [](const auto& group) { return ListedGroup{{}, group.protocol_type(), group.state()}; }));
    line.id = id;
    line.type = live.group ? GroupType::kClassic : GroupType::kConsumer;
    if (const KeptGroup* kept = state_.Find(id)) line.last_used_ms = kept->idle_since_ms;
  }
  for (const auto& [id, kept] : state_.groups()) {
    if (live_.contains(id)) continue;
    list.groups.push_back(
        {id, kept.record.protocol_type, GroupState::kEmpty, kept.type(), kept.idle_since_ms});
  }
  return list;
}

// ---- expiry ----

void Coordinator::ArmHousekeeping() {
  context_.executor.Cancel(housekeeping_timer_);
  housekeeping_timer_ = context_.executor.After(options_.housekeeping_us, [this] {
    housekeeping_timer_ = 0;
    // A follower keeps the time too: a change of leaders must not put the expiry off.
    if (replica_.vitals().has_leader) {
      in_service_.NoteServing(context_.executor.NowUs(), context_.DateMs());
    }
    if (CheckServing() == GroupError::kNone) {
      ExpireIdleGroups();
      DropDeletedTopics();
      if (IsFull()) NoteFull();  // also before the next group is refused
    }
    ArmHousekeeping();
  });
}

bool Coordinator::WasUsedWithin(const std::string& group, int64_t ms) const {
  const auto used = used_us_.find(group);
  return used != used_us_.end() && (context_.executor.NowUs() - used->second) / 1000 < ms;
}

/// What fails is found again at the next look.
void Coordinator::ExpireIdleGroups() {
  if (!context_.MayDeleteByAge()) return;
  const int64_t now_ms = context_.executor.WallNowMs();
  const bool could_return = in_service_.Ms(context_.executor.NowUs()) >=
                            std::min(kTimeToReturnMs, options_.offsets_retention_ms);
  ExpireGroups command;
  for (const auto& [id, kept] : state_.groups()) {
    if (!could_return && !kept.topics.empty()) continue;
    const int64_t keep_ms = kept.topics.empty()
                                ? std::min(kKeepWithoutOffsetsMs, options_.offsets_retention_ms)
                                : options_.offsets_retention_ms;
    const bool is_used = kept.size() > 0 || live_.contains(id) || state_.staged().Has(id);
    if (is_used || now_ms - kept.idle_since_ms < keep_ms || WasUsedWithin(id, keep_ms)) continue;
    command.groups.push_back({id, kept.idle_since_ms});
    if (command.groups.size() == kExpireAtOnce) break;
  }
  if (command.groups.empty()) return;
  log::Info("consumer groups expire group={} count={}", options_.replica.group.value(),
            command.groups.size());
  Propose(command, [](GroupError) {});
}

void Coordinator::DropDeletedTopics() {
  const ClusterMetadataPtr metadata = options_.metadata();
  if (metadata->version < state_.metadata_version()) return;  // what is missing there may be new
  if (metadata->version == metadata_looked_at_) return;
  std::set<Uuid> there;
  // Offsets of a topic in the trash stay, unseen, and come back with it.
  for (const auto& topic : metadata->StoredTopics()) there.insert(topic->id);
  std::set<Uuid> gone;
  for (const auto& [id, kept] : state_.groups()) {
    for (const auto& [name, topic] : kept.topics) {
      if (!there.contains(topic.topic_id)) gone.insert(topic.topic_id);
    }
  }
  if (gone.empty()) {
    metadata_looked_at_ = metadata->version;
    return;
  }
  log::Info("removing offsets of deleted topics group={} topics={}", options_.replica.group.value(),
            gone.size());
  Propose(DropTopics{{gone.begin(), gone.end()}}, [](GroupError) {});
}

}  // namespace jangada::server::groups
