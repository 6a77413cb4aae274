// What can be seen of a ConsumerGroup.
#include <algorithm>
#include <limits>
#include <ranges>

#include "base/check.h"
#include "server/groups/consumer_group.h"
#include "server/groups/consumer_protocol.h"

namespace jangada::server::groups {

std::vector<PartitionsOfTopic> ConsumerGroup::ByTopic(const std::vector<PartitionKey>& keys) const {
  std::vector<PartitionsOfTopic> topics;
  for (const PartitionKey& key : keys) {
    if (topics.empty() || topics.back().id != key.topic_id) {
      topics.push_back({key.topic_id, catalog_.NameOf(key.topic_id), {}});
    }
    topics.back().partitions.push_back(key.partition);
  }
  return topics;
}

std::vector<PartitionsOfTopic> ConsumerGroup::ByTopic(const HeldPartitions& held) const {
  const auto keys = std::views::keys(held);
  return ByTopic(std::vector<PartitionKey>(keys.begin(), keys.end()));
}

std::vector<TopicPartition> ConsumerGroup::ByName(const std::vector<PartitionsOfTopic>& topics) {
  std::vector<TopicPartition> partitions;
  for (const PartitionsOfTopic& topic : topics) {
    if (topic.name.empty()) continue;
    for (const int32_t partition : topic.partitions) partitions.push_back({topic.name, partition});
  }
  return partitions;
}

GroupState ConsumerGroup::state() const {
  if (members_.empty()) return GroupState::kEmpty;
  if (head_.assignment_epoch < head_.epoch) return GroupState::kAssigning;
  for (const auto& [id, member] : members_) {
    const ConsumerRecord& record = member.record;
    const bool lags = record.says.is_classic() ? MustRejoin(record) : record.epoch != head_.epoch;
    if (lags || !HasTarget(record)) return GroupState::kReconciling;
  }
  return GroupState::kStable;
}

GroupDescription ConsumerGroup::Describe(const ClusterMetadata& metadata) {
  LearnNames(metadata);
  GroupDescription description{.state = state(),
                               .protocol_type = head_.protocol_type,
                               .protocol = head_.assignor,
                               .members = {},
                               .type = GroupType::kConsumer,
                               .epoch = head_.epoch,
                               .assignment_epoch = head_.assignment_epoch,
                               .last_rebalance = notes_.last()};
  for (const auto& [id, member] : members_) {
    const ConsumerRecord& record = member.record;
    const MemberProfile& says = record.says;
    GroupDescription::Member& line = description.members.emplace_back();
    line.member_id = id;
    line.instance_id = says.instance_id;
    line.client_id = says.client_id;
    line.client_host = says.client_host;
    line.type = says.is_classic() ? GroupType::kClassic : GroupType::kConsumer;
    line.epoch = record.away ? kAwayEpoch : record.epoch;
    line.rack = says.rack;
    line.topics = says.topics;
    line.pattern = says.pattern;
    line.assigned = ByTopic(record.assigned);
    line.target = ByTopic(record.target);
    line.assignment = EncodeAssignment(ByName(line.assigned));
    if (says.is_classic()) {
      line.metadata = says.protocols.front().metadata;
      continue;
    }
    // Whoever hides topics from a caller looks here, so all of the assignment's are named.
    std::set<std::string> topics(says.topics.begin(), says.topics.end());
    for (const PartitionsOfTopic& topic : line.assigned) topics.insert(topic.name);
    topics.erase("");
    line.metadata = EncodeSubscription(
        {.topics = {topics.begin(), topics.end()}, .user_data = {}, .owned = {}});
  }
  return description;
}

std::set<std::string> ConsumerGroup::SubscribedTopics(const ClusterMetadata& metadata) {
  LearnNames(metadata);
  return TopicsOfAll();
}

bool ConsumerGroup::HoldsReplacedTopic(const std::string& member_id, const TopicPartition& where,
                                       const ClusterMetadata& metadata) {
  const auto member = members_.find(member_id);
  if (member == members_.end()) return false;
  const ConsumerRecord& record = member->second.record;
  const PartitionKey key{TopicCatalog::Find(metadata, where.topic).id, where.partition};
  if (record.assigned.contains(key) || record.revoking.contains(key)) return false;
  LearnNames(metadata);
  for (const HeldPartitions* held : {&record.assigned, &record.revoking}) {
    for (auto next = held->begin(); next != held->end();) {
      const Uuid id = next->first.topic_id;
      // A new coordinator does not know the name of a purged topic: it may be this one.
      const std::string name = catalog_.NameOf(id);
      if (id != key.topic_id && (name.empty() || name == where.topic)) return true;
      next = held->upper_bound({id, std::numeric_limits<int32_t>::max()});
    }
  }
  return false;
}

TopicIdsByName ConsumerGroup::HeldTopicIds() const {
  TopicIdsByName ids;
  for (const PartitionsOfTopic& topic :
       ByTopic(std::vector<PartitionKey>(held_.begin(), held_.end()))) {
    if (!topic.name.empty()) ids[topic.name] = topic.id;
  }
  return ids;
}

void ConsumerGroup::CheckInvariants() const {
  CHECK_LE(head_.assignment_epoch, head_.epoch);
  PartitionSet held;
  size_t statics = 0;
  size_t bytes = 0;
  for (const auto& [id, member] : members_) {
    const ConsumerRecord& record = member.record;
    CHECK_LE(record.epoch, head_.assignment_epoch);
    for (const auto& [key, since] : record.assigned) CHECK(held.insert(key).second);
    for (const auto& [key, since] : record.revoking) CHECK(held.insert(key).second);
    bytes += member.bytes;
    if (!record.says.instance_id) continue;
    ++statics;
    CHECK_EQ(statics_.at(*record.says.instance_id), id);
  }
  CHECK(held == held_);
  CHECK_EQ(statics, statics_.size());
  CHECK_EQ(bytes, bytes_);
}

}  // namespace jangada::server::groups
