#include "server/cluster/queue_set.h"

#include <utility>

#include "base/invalid.h"
#include "base/utf8.h"

namespace jangada::server {
namespace {

Status CheckDeadLetterTopic(const ClusterMetadata& metadata, const QueueInfo& queue) {
  const std::string& name = queue.config.dead_letter_topic;
  if (name.empty()) return {};
  const auto target = metadata.FindTopic(name);
  const std::string subject = "topic '" + name + "' cannot take the dead letters";
  if (target == nullptr) return Invalid(subject + ": it does not exist; create it first");
  if (target->kind != TopicKind::kRecords) return Invalid(subject + ": it is internal");
  if (CleanupPolicyOf(target->configs).compacts) {
    return Invalid(subject + ": it is compacted, and would lose some; choose another");
  }
  if (queue.topics.contains(KeyOf(*target))) {
    return Invalid(subject + ": the queue reads it, so they would circle; choose another");
  }
  return {};
}

}  // namespace

std::vector<std::shared_ptr<const TopicInfo>> QueueInfo::LiveTopics(
    const ClusterMetadata& metadata) const {
  std::vector<std::shared_ptr<const TopicInfo>> live;
  for (const auto& [key, binding] : topics) {
    auto topic = metadata.FindTopicOfGroup(key);
    if (topic != nullptr && !topic->deleted_at_ms) live.push_back(std::move(topic));
  }
  return live;
}

void QueueSet::Put(std::shared_ptr<const QueueInfo> queue) {
  Erase(queue->name);
  for (const auto& [key, binding] : queue->topics) by_topic.emplace(key, queue);
  by_name.emplace(queue->name, std::move(queue));
}

void QueueSet::Erase(const std::string& name) {
  if (by_name.erase(name) == 0) return;
  std::erase_if(by_topic, [&name](const auto& entry) { return entry.second->name == name; });
}

std::shared_ptr<const QueueInfo> FindQueue(const ClusterMetadata& metadata,
                                           const std::string& name) {
  if (metadata.queues == nullptr) return nullptr;
  const auto found = metadata.queues->by_name.find(name);
  return found == metadata.queues->by_name.end() ? nullptr : found->second;
}

bool IsQueue(const ClusterMetadata& metadata, const std::string& name) {
  const auto queue = FindQueue(metadata, name);
  return queue != nullptr && queue->exists;
}

Error NoSuchQueue(const std::string& name) {
  return {ErrorCode::kNotFound, "there is no queue '" + name + "'"};
}

Error LettersAreOwed() {
  return {ErrorCode::kFailedPrecondition,
          "the queue has dead letters to write; wait for that, or unset " +
              std::string(kDeadLetterTopicKey) + " to give them up"};
}

Status CheckQueueName(const std::string& name) {
  if (name.empty() || name.size() > kMaxQueueNameBytes || !IsUtf8(name)) {
    return Invalid("the name of a queue has 1 to 1,024 bytes of UTF-8");
  }
  return {};
}

Result<QueueInfo> Configured(const ClusterMetadata& metadata, const QueueChange& change) {
  const auto known = FindQueue(metadata, change.name);
  QueueInfo queue = known ? *known : QueueInfo{.name = change.name, .owner = change.owner};
  for (const auto& [key, value] : change.configs) {
    if (change.kind == QueueChange::Kind::kBind) {
      if (!queue.exists && value) queue.configs.emplace(key, *value);
    } else if (value) {
      queue.configs[key] = *value;
    } else {
      queue.configs.erase(key);
    }
  }
  TRY_ASSIGN(queue.config, ParseQueueConfig(queue.configs));
  if (change.configs.contains(kDeadLetterTopicKey)) TRY(CheckDeadLetterTopic(metadata, queue));
  // Who named the topic stays its writer, unless no ACL has ever been applied to that user.
  const bool takes_over =
      change.configs.contains(kDeadLetterTopicKey) || !queue.letter_writer.was_authorized;
  if (change.kind == QueueChange::Kind::kConfigure && takes_over) {
    queue.letter_writer = change.requester;
  }
  if (queue.config.dead_letter_topic.empty()) queue.letter_writer = {};
  return queue;
}

}  // namespace jangada::server
