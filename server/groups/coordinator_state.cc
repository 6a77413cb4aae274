#include "server/groups/coordinator_state.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/cluster/fields.h"

namespace jangada::server::groups {
namespace {

constexpr uint8_t kStateVersion = 1;
/// Only while a transaction is open, so that older programs read all other checkpoints.
constexpr uint8_t kStateWithTransactionsVersion = 2;
/// Only while a group is assigned by the server.
constexpr uint8_t kStateWithConsumersVersion = 3;
/// Only while a classic group has assigned topics.
constexpr uint8_t kStateWithAssignedTopicsVersion = 4;
/// Only while a group has an owner.
constexpr uint8_t kStateWithOwnersVersion = 5;
/// Only once a commit had a stamp.
constexpr uint8_t kStateWithCommitsVersion = 6;
constexpr size_t kOverhead = 64;  // of a node of a map, about

size_t SizeOf(const GroupRecord& record) {
  size_t bytes = kOverhead + record.protocol_type.size() + record.protocol.size();
  for (const MemberRecord& member : record.members) bytes += BytesOf(member);
  return bytes;
}

size_t SizeOf(const ConsumerGroupHead& head) {
  return sizeof head + head.last_rebalance.member_id.size();
}

size_t SizeOf(const std::string& id, const ConsumerRecord& member) {
  return id.size() + BytesOf(member);
}

size_t SizeOf(const ConsumerGroupRecord& record) {
  size_t bytes = SizeOf(record.head);
  for (const auto& [id, member] : record.members) bytes += SizeOf(id, member);
  return bytes;
}

size_t SizeOf(const TopicIdsByName& topics) {
  size_t bytes = 0;
  for (const auto& [name, id] : topics) bytes += kOverhead + name.size();
  return bytes;
}

size_t SizeOf(const OffsetRecord& offset) { return kOverhead + offset.metadata.size(); }

size_t SizeOf(const std::string& name, const TopicOffsets& topic) {
  size_t bytes = kOverhead + name.size();
  for (const auto& [partition, offset] : topic.partitions) bytes += SizeOf(offset);
  return bytes;
}

size_t SizeOf(const std::string& id, const KeptGroup& group) {
  size_t bytes = kOverhead + id.size() + SizeOf(group.record) + SizeOf(group.assigned_topics);
  if (group.consumers) bytes += SizeOf(*group.consumers);
  for (const auto& [name, topic] : group.topics) bytes += SizeOf(name, topic);
  return bytes;
}

}  // namespace

size_t CommittedOffsets::bytes() const {
  constexpr size_t kFixedBytes = 32;  // of a commit, and of each change
  size_t bytes = kFixedBytes;
  for (const Change& change : changes) {
    bytes += kFixedBytes + change.group.size() + change.topic.size() +
             (change.previous ? change.previous->metadata.size() : 0);
  }
  return bytes;
}

const KeptGroup* CoordinatorState::Find(const std::string& group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

const OffsetRecord* CoordinatorState::FindOffset(const std::string& group,
                                                 const TopicPartition& where,
                                                 const Uuid& topic_id) const {
  const KeptGroup* kept = Find(group);
  if (kept == nullptr) return nullptr;
  const auto topic = kept->topics.find(where.topic);
  if (topic == kept->topics.end() || topic->second.topic_id != topic_id) return nullptr;
  const auto offset = topic->second.partitions.find(where.partition);
  return offset == topic->second.partitions.end() ? nullptr : &offset->second;
}

void CoordinatorState::Apply(const Command& command) {
  std::visit([this](const auto& body) { Do(body); }, command);
}

KeptGroup& CoordinatorState::Touch(const std::string& group) {
  const auto [found, made] = groups_.try_emplace(group);
  if (made)
    shares_.Add(found->second.owner, kOverhead + group.size() + SizeOf(found->second.record));
  return found->second;
}

void CoordinatorState::Do(const SetGroup& command) {
  KeptGroup& group = Touch(command.group);
  DropConsumers(&group);
  SetRecord(&group, command.record);
  group.idle_since_ms = command.at_ms;
}

void CoordinatorState::Do(const SetGroupAndTopics& command) {
  Do(command.set);
  metadata_version_ = std::max(metadata_version_, command.metadata_version);
  SetAssignedTopics(&groups_.at(command.set.group), command.assigned_topics);
}

void CoordinatorState::Do(const ChangeConsumerGroup& command) {
  KeptGroup& group = Touch(command.group);
  metadata_version_ = std::max(metadata_version_, command.metadata_version);
  group.idle_since_ms = command.at_ms;
  SetRecord(&group,
            {.generation = command.head.epoch, .protocol_type = command.head.protocol_type});
  if (command.replaces) DropConsumers(&group);
  if (group.consumers) shares_.Remove(group.owner, SizeOf(group.consumers->head));
  ConsumerGroupRecord& record = group.consumers ? *group.consumers : group.consumers.emplace();
  record.head = command.head;
  shares_.Add(group.owner, SizeOf(record.head));
  for (const auto& [id, member] : command.members) {
    if (const auto former = record.members.extract(id))
      shares_.Remove(group.owner, SizeOf(id, former.mapped()));
    if (!member) continue;
    record.members.emplace(id, *member);
    shares_.Add(group.owner, SizeOf(id, *member));
  }
}

void CoordinatorState::SetRecord(KeptGroup* group, GroupRecord record) {
  shares_.Add(group->owner, SizeOf(record));
  shares_.Remove(group->owner, SizeOf(group->record));
  group->record = std::move(record);
  SetAssignedTopics(group, {});
}

void CoordinatorState::SetAssignedTopics(KeptGroup* group, TopicIdsByName topics) {
  shares_.Add(group->owner, SizeOf(topics));
  shares_.Remove(group->owner, SizeOf(group->assigned_topics));
  group->assigned_topics = std::move(topics);
}

void CoordinatorState::DropConsumers(KeptGroup* group) {
  if (group->consumers) shares_.Remove(group->owner, SizeOf(*group->consumers));
  group->consumers.reset();
}

void CoordinatorState::Do(const CommitCommand& command) {
  Commit(command);
  if (!staged_.Has(command.group)) return;
  staged_.EraseReplaced(command);
  for (const auto& [name, topic] : command.topics) {
    for (const auto& [partition, offset] : topic.partitions) {
      staged_.Supersede(command.group, {name, partition});
    }
  }
}

void CoordinatorState::Commit(const CommitCommand& command) {
  KeptGroup& group = Touch(command.group);
  metadata_version_ = std::max(metadata_version_, command.metadata_version);
  group.idle_since_ms = command.at_ms;
  for (const auto& [name, committed] : command.topics) {
    auto topic = group.topics.find(name);
    if (topic != group.topics.end() && topic->second.topic_id != committed.topic_id) {
      EraseTopic(&group, topic);  // another topic of this name
      topic = group.topics.end();
    }
    if (topic == group.topics.end()) {
      topic =
          group.topics.emplace(name, TopicOffsets{.topic_id = committed.topic_id, .partitions = {}})
              .first;
      shares_.Add(group.owner, SizeOf(name, topic->second));
    }
    for (const auto& [partition, offset] : committed.partitions) {
      const auto [kept, made] = topic->second.partitions.try_emplace(partition);
      if (!made) shares_.Remove(group.owner, SizeOf(kept->second));
      kept->second = offset;
      shares_.Add(group.owner, SizeOf(offset));
    }
  }
}

void CoordinatorState::Do(const DeleteOffsetsCommand& command) {
  for (const auto& [name, partitions] : command.topics) {
    for (const int32_t partition : partitions) staged_.Supersede(command.group, {name, partition});
  }
  const auto group = groups_.find(command.group);
  if (group == groups_.end()) return;
  for (const auto& [name, partitions] : command.topics) {
    const auto topic = group->second.topics.find(name);
    if (topic == group->second.topics.end()) continue;
    for (const int32_t partition : partitions) {
      const auto offset = topic->second.partitions.find(partition);
      if (offset == topic->second.partitions.end()) continue;
      shares_.Remove(group->second.owner, SizeOf(offset->second));
      topic->second.partitions.erase(offset);
    }
    if (topic->second.partitions.empty()) EraseTopic(&group->second, topic);
  }
}

void CoordinatorState::Do(const DeleteGroupCommand& command) {
  staged_.EraseGroup(command.group);
  const auto group = groups_.find(command.group);
  if (group != groups_.end()) Erase(group);
}

void CoordinatorState::Do(const ExpireGroups& command) {
  for (const ExpireGroups::Idle& idle : command.groups) {
    const auto group = groups_.find(idle.group);
    if (group == groups_.end() || group->second.size() > 0) continue;
    if (staged_.Has(idle.group)) continue;
    if (group->second.idle_since_ms == idle.idle_since_ms) Erase(group);
  }
}

void CoordinatorState::Do(const DropTopics& command) {
  const std::set<Uuid> dropped(command.topic_ids.begin(), command.topic_ids.end());
  for (auto& [id, group] : groups_) {
    for (auto topic = group.topics.begin(); topic != group.topics.end();) {
      const auto here = topic++;
      if (dropped.contains(here->second.topic_id)) EraseTopic(&group, here);
    }
  }
}

void CoordinatorState::Do(const BeginTransaction& command) { transactions_.Begin(command); }

void CoordinatorState::Do(const StageCommand& command) {
  if (transactions_.Find(command.producer_id) == nullptr) return;  // no leader proposes that
  metadata_version_ = std::max(metadata_version_, command.commit.metadata_version);
  Touch(command.commit.group).idle_since_ms = command.commit.at_ms;
  staged_.Stage(command);
}

void CoordinatorState::Do(const EndTransactionCommand& command) {
  transactions_.End(command.producer_id);
  for (const CommitCommand& commit : staged_.End(command.producer_id, command.commit)) {
    Commit(commit);
    pending_.NoteUnstamped(commit.at_ms);
  }
}

void CoordinatorState::Do(const StampedEndCommand& command) {
  transactions_.End(command.producer_id);
  CommittedOffsets offsets;
  for (const CommitCommand& commit : staged_.End(command.producer_id, /*commit=*/true)) {
    for (const auto& [name, topic] : commit.topics) {
      for (const auto& [partition, committed] : topic.partitions) {
        const OffsetRecord* previous = FindOffset(commit.group, {name, partition}, topic.topic_id);
        offsets.changes.push_back({commit.group, name, topic.topic_id, partition, committed.offset,
                                   previous ? std::optional(*previous) : std::nullopt});
      }
    }
    Commit(commit);
    groups_.at(commit.group).last_commit = pending_.last_serial() + 1;
  }
  pending_.Add(command.stamp, command.at_ms, std::move(offsets));
}

void CoordinatorState::Do(const bucket::AdvanceWatermark& command) {
  if (!pending_.is_unused()) pending_.Advance(command);
}

void CoordinatorState::Do(const SetOwner& command) {
  KeptGroup& group = Touch(command.group);
  group.idle_since_ms = command.at_ms;
  const size_t bytes = SizeOf(command.group, group);
  shares_.Remove(std::exchange(group.owner, command.owner), bytes);
  shares_.Add(group.owner, bytes);
}

void CoordinatorState::Erase(std::map<std::string, KeptGroup>::iterator group) {
  shares_.Remove(group->second.owner, SizeOf(group->first, group->second));
  groups_.erase(group);
}

void CoordinatorState::EraseTopic(KeptGroup* group,
                                  std::map<std::string, TopicOffsets>::iterator topic) {
  shares_.Remove(group->owner, SizeOf(topic->first, topic->second));
  group->topics.erase(topic);
}

Bytes CoordinatorState::Encode() const {
  const auto with_consumers = std::ranges::count_if(
      groups_, [](const auto& entry) { return entry.second.consumers.has_value(); });
  const auto with_topics = std::ranges::count_if(
      groups_, [](const auto& entry) { return !entry.second.assigned_topics.empty(); });
  uint8_t version = kStateVersion;
  if (!transactions_.all().empty()) version = kStateWithTransactionsVersion;
  if (with_consumers > 0) version = kStateWithConsumersVersion;
  if (with_topics > 0) version = kStateWithAssignedTopicsVersion;
  const quotas::OwnerList owners = quotas::OwnerList::Of(groups_);
  if (owners.NamesAnyUser()) version = kStateWithOwnersVersion;
  if (!pending_.is_unused()) version = kStateWithCommitsVersion;

  fields::Writer writer;
  writer(version), writer(metadata_version_), writer(groups_);
  if (version >= kStateWithTransactionsVersion) {
    transactions_.EncodeTo(&writer);
    staged_.EncodeTo(&writer);
  }
  if (version >= kStateWithConsumersVersion) writer(with_consumers);
  for (const auto& [id, group] : groups_) {
    if (group.consumers) writer(id), writer(*group.consumers);
  }
  if (version >= kStateWithAssignedTopicsVersion) writer(with_topics);
  for (const auto& [id, group] : groups_) {
    if (!group.assigned_topics.empty()) writer(id), writer(group.assigned_topics);
  }
  if (version >= kStateWithOwnersVersion) writer(owners);
  if (version >= kStateWithCommitsVersion) {
    writer(pending_);
    for (const auto& [id, group] : groups_) writer(group.last_commit);
  }
  return Bytes(std::move(writer.out));
}

void CoordinatorState::RestoreCommits(fields::Reader* in) {
  (*in)(pending_);
  if (pending_.is_unused()) in->Fail();
  for (auto& [id, group] : groups_) (*in)(group.last_commit);
}

void CoordinatorState::RestoreAssignedTopics(fields::Reader* in, bool may_be_none) {
  std::map<std::string, TopicIdsByName> by_group;
  (*in)(by_group);
  if (by_group.empty() && !may_be_none) in->Fail();
  for (auto& [id, topics] : by_group) {
    const auto group = groups_.find(id);
    if (group == groups_.end() || topics.empty()) return in->Fail();
    group->second.assigned_topics = std::move(topics);
  }
}

void CoordinatorState::RestoreConsumers(fields::Reader* in, bool may_be_none) {
  std::map<std::string, ConsumerGroupRecord> records;
  (*in)(records);
  if (records.empty() && !may_be_none) in->Fail();
  for (auto& [id, record] : records) {
    const auto group = groups_.find(id);
    if (group == groups_.end()) return in->Fail();
    group->second.consumers = std::move(record);
  }
}

Status CoordinatorState::Restore(std::string_view state) {
  CoordinatorState restored;
  if (state.empty()) {
    *this = std::move(restored);
    return {};
  }
  fields::Reader reader(state);
  int64_t version = 0;
  reader(version);
  if (version < kStateVersion || version > kStateWithCommitsVersion) {
    return Error{ErrorCode::kUnsupportedVersion,
                 "a checkpoint of consumer groups has format version " + std::to_string(version) +
                     ", which this program does not know; run the version that wrote it"};
  }
  reader(restored.metadata_version_), reader(restored.groups_);
  if (version >= kStateWithTransactionsVersion) {
    restored.transactions_.DecodeFrom(&reader);
    restored.staged_.DecodeFrom(&reader);
  }
  if (version == kStateWithTransactionsVersion && restored.transactions_.all().empty()) {
    reader.Fail();
  }
  const bool has_owners = version >= kStateWithOwnersVersion;
  const bool has_topics = version >= kStateWithAssignedTopicsVersion;
  if (version >= kStateWithConsumersVersion) restored.RestoreConsumers(&reader, has_topics);
  if (has_topics) restored.RestoreAssignedTopics(&reader, has_owners);
  if (has_owners) {
    quotas::OwnerList owners;
    reader(owners);
    const bool is_needed = owners.NamesAnyUser() || version > kStateWithOwnersVersion;
    if (!is_needed || !owners.AssignTo(restored.groups_)) reader.Fail();
  }
  if (version >= kStateWithCommitsVersion) restored.RestoreCommits(&reader);
  if (!reader.AtEnd()) {
    return Error{
        ErrorCode::kDataCorrupt,
        "a checkpoint of consumer groups is damaged; the replica must be repaired from its peers"};
  }
  for (const auto& [id, group] : restored.groups_) {
    restored.shares_.Add(group.owner, SizeOf(id, group));
  }
  *this = std::move(restored);
  return {};
}

}  // namespace jangada::server::groups
