#include "server/groups/queue_roster.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace jangada::server::groups {
namespace {

constexpr int64_t kRosterSweepUs = 500'000;
/// A topic that does not exist yet is looked for so often.
constexpr int64_t kMissingTopicIntervalMs = 1'000;

size_t HashOfAssignment(const std::vector<AssignedPartitions>& assignment) {
  std::string text;
  for (const AssignedPartitions& topic : assignment) {
    text += topic.topic_id.Raw();
    for (const int32_t partition : topic.partitions) text += std::to_string(partition) + ",";
  }
  return std::hash<std::string>()(text);
}

}  // namespace

size_t QueueRoster::BytesOf(const QueueMember& member) {
  constexpr size_t kOverheadBytes = 256;
  size_t bytes = kOverheadBytes + 2 * member.id.size() + member.client_id.size();
  for (const std::string& topic : member.topics)
    bytes += kOverheadBytes / 2 + topic.size() + member.id.size();
  return bytes;
}

const std::vector<std::string>* QueueRoster::TopicsOf(const std::string& queue,
                                                      const std::string& member) const {
  const auto roll = queues_.find(queue);
  if (roll == queues_.end()) return nullptr;
  const auto listed = roll->second.by_id.find(member);
  return listed == roll->second.by_id.end() ? nullptr : &listed->second.member.topics;
}

QueueAssignment QueueRoster::Admit(const QueueHeartbeat& heartbeat, const QueueInfo& queue,
                                   const ClusterMetadata& metadata, int64_t now_us) {
  const std::vector<std::string> topics = heartbeat.topics.value_or(std::vector<std::string>());
  const std::vector<std::string>* known = TopicsOf(queue.name, heartbeat.member);
  if (known == nullptr || *known != topics) {
    Remove(queue.name, heartbeat.member);
    const QueueMember member{heartbeat.member, heartbeat.client_id, heartbeat.client_host,
                             heartbeat.epoch, topics};
    if (CountMembers(queue.name) >= kMaxMembersOfQueue) {
      return {GroupError::kGroupFull, "the queue has its 10,000 workers; stop some"};
    }
    if (bytes_.RoomOf(heartbeat.owner, kMaxBytes) < BytesOf(member)) {
      return {GroupError::kGroupFull, "the queue's coordinator has no room for more workers" +
                                          bytes_.LargestHolder() + "; stop some"};
    }
    bytes_.Add(heartbeat.owner, BytesOf(member));
    Roll& roll = queues_[queue.name];
    roll.by_id.emplace(member.id, Listed{member, heartbeat.owner});
    for (const std::string& topic : topics) {
      std::vector<std::string>& readers = roll.readers[topic];
      readers.insert(std::ranges::lower_bound(readers, member.id), member.id);
    }
  }
  Roll& roll = queues_.at(queue.name);
  Listed& listed = roll.by_id.at(heartbeat.member);
  listed.ends_us = now_us + queue.config.session_timeout_ms * 1000;
  std::vector<AssignedPartitions> assignment = Assign(roll, listed.member, queue, metadata);
  const size_t hash = HashOfAssignment(assignment);
  int32_t& epoch = listed.member.epoch;
  if (std::exchange(listed.assignment_hash, hash) != hash) epoch = epoch % (INT32_MAX - 1) + 1;
  int64_t interval_ms = queue.config.heartbeat_interval_ms;
  if (assignment.size() < topics.size())
    interval_ms = std::min(interval_ms, kMissingTopicIntervalMs);
  QueueAssignment answer{.epoch = epoch, .interval_ms = static_cast<int32_t>(interval_ms)};
  if (heartbeat.epoch != epoch) answer.partitions = std::move(assignment);
  return answer;
}

std::vector<AssignedPartitions> QueueRoster::Assign(const Roll& all, const QueueMember& member,
                                                    const QueueInfo& queue,
                                                    const ClusterMetadata& metadata) {
  std::vector<AssignedPartitions> assignment;
  for (const std::string& name : member.topics) {
    const auto topic = metadata.FindTopic(name);
    if (topic == nullptr || !queue.topics.contains(KeyOf(*topic))) continue;
    const std::vector<std::string>& readers = all.readers.at(name);
    const size_t total = topic->partitions.size();
    const size_t share = (total + readers.size() - 1) / readers.size();
    const size_t count = std::min(total, std::max(kSharedPartitions, 2 * share));
    const auto rank =
        static_cast<size_t>(std::ranges::lower_bound(readers, member.id) - readers.begin());
    std::vector<int32_t> partitions;
    partitions.reserve(count);
    for (size_t i = 0; i < count; ++i) {
      partitions.push_back(static_cast<int32_t>((rank * total / readers.size() + i) % total));
    }
    std::ranges::sort(partitions);
    assignment.push_back({topic->id, name, std::move(partitions)});
  }
  return assignment;
}

void QueueRoster::Remove(const std::string& queue, const std::string& member) {
  const auto roll = queues_.find(queue);
  if (roll == queues_.end()) return;
  const auto node = roll->second.by_id.extract(member);
  if (node.empty()) return;
  const Listed& listed = node.mapped();
  bytes_.Remove(listed.owner, BytesOf(listed.member));
  for (const std::string& topic : listed.member.topics) {
    std::vector<std::string>& readers = roll->second.readers.at(topic);
    readers.erase(std::ranges::lower_bound(readers, listed.member.id));
    if (readers.empty()) roll->second.readers.erase(topic);
  }
  if (roll->second.by_id.empty()) queues_.erase(roll);
}

void QueueRoster::Expire(int64_t now_us) {
  if (now_us < expire_at_us_) return;
  expire_at_us_ = now_us + kRosterSweepUs;
  std::vector<std::pair<std::string, std::string>> ended;
  for (const auto& [queue, roll] : queues_) {
    for (const auto& [id, listed] : roll.by_id) {
      if (listed.ends_us <= now_us) ended.emplace_back(queue, id);
    }
  }
  for (const auto& [queue, id] : ended) Remove(queue, id);
}

std::vector<QueueMember> QueueRoster::Members(const QueueInfo& queue,
                                              const ClusterMetadata& metadata) const {
  // The answer must fit into a message between nodes.
  constexpr size_t kMostDescribedPartitions = 200'000;
  std::vector<QueueMember> members;
  const auto roll = queues_.find(queue.name);
  if (roll == queues_.end()) return members;
  size_t described = 0;
  for (const auto& [id, listed] : roll->second.by_id) {
    QueueMember& member = members.emplace_back(listed.member);
    if (described < kMostDescribedPartitions) {
      member.assignment = Assign(roll->second, member, queue, metadata);
    }
    for (const AssignedPartitions& topic : member.assignment) {
      described += topic.topic.size() + topic.partitions.size();
    }
  }
  return members;
}

size_t QueueRoster::CountMembers(const std::string& queue) const {
  const auto roll = queues_.find(queue);
  return roll == queues_.end() ? 0 : roll->second.by_id.size();
}

}  // namespace jangada::server::groups
