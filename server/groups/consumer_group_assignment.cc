// Who reads what in a ConsumerGroup: the targets, and each member's steps towards its own.
#include <algorithm>
#include <ranges>
#include <utility>

#include "server/groups/assignor.h"
#include "server/groups/consumer_group.h"

namespace jangada::server::groups {

// ---- topics ----

void ConsumerGroup::LearnNames(const ClusterMetadata& metadata) {
  if (!catalog_.version()) WatchTopics(metadata);
}

void ConsumerGroup::WatchTopics(const ClusterMetadata& metadata) {
  std::set<Uuid> held;
  for (const PartitionKey& key : held_) held.insert(key.topic_id);
  for (const auto& [id, member] : members_) {
    for (const PartitionKey& key : member.record.target) held.insert(key.topic_id);
  }
  catalog_.Watch(TopicsOfAll(), held, metadata);
}

/// A new coordinator does not know the rights of a member before it is heard. Meanwhile the topics
/// of its target stand for its pattern. A topic may be named twice.
std::vector<std::string> ConsumerGroup::TopicsOf(const Member& member) const {
  std::vector<std::string> topics = member.record.says.topics;
  if (member.matches == nullptr && !member.record.says.pattern.empty()) {
    for (PartitionsOfTopic& topic : ByTopic(member.record.target)) {
      if (!topic.name.empty()) topics.push_back(std::move(topic.name));
    }
  }
  return topics;
}

std::set<std::string> ConsumerGroup::TopicsOfAll() const {
  std::set<std::string> topics;
  for (const auto& [id, member] : members_) {
    for (std::string& name : TopicsOf(member)) topics.insert(std::move(name));
  }
  for (const SharedTopicLists::List& list : matches_.lists()) {
    topics.insert(list.topics->begin(), list.topics->end());
  }
  return topics;
}

// ---- targets ----

void ConsumerGroup::StartRebalance(RebalanceCause cause, const std::string& member_id) {
  ++head_.epoch;
  targets_in_doubt_ = true;
  notes_.NoteRebalance(cause, member_id);
  journal_.Note();
}

/// The log does not say what the targets were computed from. The assignors leave a good assignment
/// as it is, so in doubt they run, and only another result is a rebalance.
void ConsumerGroup::AssignIfDue(const Moment& now) {
  if (now.us < next_assignment_us_) return;
  const bool changed = catalog_.Follow(now.metadata, now.us);
  if (!changed && !targets_in_doubt_) return;
  next_assignment_us_ = now.us + kAssignEveryUs;
  if (changed) must_match_ = true;
  if (!targets_in_doubt_ && !catalog_.IsOutdated(*now.metadata)) return;

  WatchTopics(*now.metadata);
  head_.assignor = ChooseAssignor();
  if (ComputeTargets() && head_.assignment_epoch == head_.epoch) {
    StartRebalance(RebalanceCause::kTopicsChanged, {});
  }
  targets_in_doubt_ = false;
  if (std::exchange(head_.assignment_epoch, head_.epoch) != head_.epoch) journal_.Note();
  for (Entry& entry : members_) {
    if (entry.second.record.away) Advance(entry, PartitionSet(), now.us);
  }
  CheckInvariants();
}

/// The one that most members name.
std::string ConsumerGroup::ChooseAssignor() const {
  const auto votes_for = [this](const char* name) {
    return std::ranges::count_if(
        members_, [name](const Entry& entry) { return entry.second.record.says.assignor == name; });
  };
  return votes_for(kRangeAssignor) > votes_for(kUniformAssignor) ? kRangeAssignor
                                                                 : kUniformAssignor;
}

bool ConsumerGroup::ComputeTargets() {
  std::map<std::string, int32_t> counts;
  for (const auto& [name, topic] : catalog_.subscribed()) counts[name] = topic.partitions;
  // Static members come first, by their instances, so that a restart does not move their ranges.
  std::vector<AssignedMember> members;
  const auto add = [&](const std::string& id, const Member& member) {
    members.push_back(
        {id, TopicsOf(member), ByName(ByTopic(member.record.target)), member.matches});
  };
  for (const auto& [instance, id] : statics_) add(id, members_.at(id));
  for (const auto& [id, member] : members_) {
    if (!member.record.says.instance_id) add(id, member);
  }
  const Assignments assignments =
      head_.assignor == kRangeAssignor ? AssignRanges(members, counts) : Assign(members, counts);

  bool changed = false;
  for (Entry& entry : members_) {
    std::vector<PartitionKey> target;
    for (const TopicPartition& where : assignments.at(entry.first)) {
      target.push_back({catalog_.subscribed().at(where.topic).id, where.partition});
    }
    std::ranges::sort(target);
    if (target == entry.second.record.target) continue;
    entry.second.record.target = std::move(target);
    Touch(entry);
    changed = true;
  }
  return changed;
}

// ---- steps ----

/// A name stands for the member's own topics of that name, or for none of its topics.
ConsumerGroup::PartitionSet ConsumerGroup::KeysOf(
    const Member& member, const std::vector<PartitionsOfTopic>& topics) const {
  std::map<std::string, std::set<Uuid>> by_name;
  if (std::ranges::any_of(topics, &Uuid::IsZero, &PartitionsOfTopic::id)) {
    for (const HeldPartitions* held : {&member.record.assigned, &member.record.revoking}) {
      for (const PartitionsOfTopic& topic : ByTopic(*held)) by_name[topic.name].insert(topic.id);
    }
  }
  PartitionSet keys;
  for (const PartitionsOfTopic& topic : topics) {
    const auto named = topic.id.IsZero() ? by_name.find(topic.name) : by_name.end();
    for (const Uuid& id : named == by_name.end() ? std::set{topic.id} : named->second) {
      for (const int32_t partition : topic.partitions) keys.insert({id, partition});
    }
  }
  return keys;
}

bool ConsumerGroup::HasTarget(const ConsumerRecord& record) {
  return record.revoking.empty() &&
         std::ranges::equal(std::views::keys(record.assigned), record.target);
}

/// True if the member has given up all that it was to: others may have that now.
bool ConsumerGroup::TakeRelease(Member* member, const std::optional<PartitionSet>& owned) {
  if (!owned) return false;
  HeldPartitions& revoking = member->record.revoking;
  for (const auto& [key, since] : revoking) {
    if (owned->contains(key)) return false;
  }
  for (const auto& [key, since] : std::exchange(revoking, {})) held_.erase(key);
  member->release_due_us = kNever;
  return true;
}

/// A revocation is seen through also if the target takes the partition back meanwhile: the member
/// may have acted on it already.
void ConsumerGroup::Advance(Entry& entry, const std::optional<PartitionSet>& owned,
                            int64_t now_us) {
  Member& member = entry.second;
  ConsumerRecord& record = member.record;
  if (owned) member.confirmed = std::ranges::equal(std::views::keys(record.assigned), *owned);
  if (!record.revoking.empty()) {
    if (!TakeRelease(&member, owned)) return;
    Touch(entry);
  }
  const auto is_surplus = [&record](const HeldPartitions::value_type& held) {
    return !std::ranges::binary_search(record.target, held.first);
  };
  bool changed = std::ranges::any_of(record.assigned, is_surplus);
  if (changed) {
    const bool is_sure = member.confirmed || record.away || record.says.is_classic();
    if (!is_sure && now_us < member.confirmation_due_us) return;
    for (const auto& held : record.assigned) {
      if (is_surplus(held)) record.revoking.insert(held);
    }
    std::erase_if(record.assigned, is_surplus);
    if (!TakeRelease(&member, owned)) StartReleaseTimer(&member, now_us);
  }
  if (record.revoking.empty()) {
    if (std::exchange(record.epoch, head_.assignment_epoch) != head_.assignment_epoch) Touch(entry);
    for (const PartitionKey& key : record.target) {
      if (!held_.insert(key).second) continue;  // its own already, or still another's
      record.assigned[key] = record.epoch;
      changed = true;
    }
  }
  if (!changed) return;
  member.confirmed = false;
  member.confirmation_due_us = now_us + kConfirmationUs;
  Touch(entry);
}

}  // namespace jangada::server::groups
