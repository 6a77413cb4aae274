#include "server/controller/queue_changes.h"

#include <algorithm>
#include <utility>

#include "base/invalid.h"
#include "server/quotas/user_shares.h"

namespace jangada::server {
namespace {

Error NoRoomForQueue(const std::string& limit, const quotas::UserShares& shares) {
  return {ErrorCode::kFailedPrecondition,
          limit + shares.LargestHolder() + "; delete unused ones with `jangada queue delete`"};
}

quotas::UserShares QueuedPartitions(const ClusterMetadata& metadata) {
  quotas::UserShares partitions;
  for (const auto& [key, reader] : metadata.queues->by_topic) {
    if (const auto topic = metadata.FindTopicOfGroup(key)) {
      partitions.Add(reader->owner, topic->partitions.size());
    }
  }
  return partitions;
}

Status AddQueuedPartitions(const std::string& owner, size_t count, quotas::UserShares& partitions) {
  if (partitions.RoomOf(owner, kMaxQueuedPartitions) < count) {
    return NoRoomForQueue("queues may read 50,000 partitions in all", partitions);
  }
  partitions.Add(owner, count);
  return {};
}

Status CheckRoomInTopics(const ClusterMetadata& metadata, const QueueInfo& queue,
                         const std::vector<std::string>& names) {
  quotas::UserShares partitions = QueuedPartitions(metadata);
  for (const std::string& name : names) {
    const auto topic = metadata.FindTopic(name);
    if (topic == nullptr || queue.topics.contains(KeyOf(*topic))) continue;
    quotas::UserShares readers;
    auto [reader, end] = metadata.queues->by_topic.equal_range(KeyOf(*topic));
    for (; reader != end; ++reader) readers.Add(reader->second->owner, 1);
    if (readers.RoomOf(queue.owner, kMaxQueuesOfTopic) == 0) {
      return NoRoomForQueue("topic '" + name + "' has its 64 queues", readers);
    }
    TRY(AddQueuedPartitions(queue.owner, topic->partitions.size(), partitions));
  }
  return {};
}

int64_t StartOfBinding(const QueueChange& change, const QueueConfig& config) {
  constexpr int64_t kEnd = -1;  // as in server/partition/requests.h
  constexpr int64_t kBeginning = -2;
  if (change.start_ms) return *change.start_ms;
  if (config.start_ago_ms == 0) return kEnd;
  return config.start_ago_ms >= change.date_ms ? kBeginning : change.date_ms - config.start_ago_ms;
}

Status BindTopics(const ClusterMetadata& metadata, const QueueChange& change, QueueInfo& queue) {
  queue.exists = true;
  for (const std::string& name : change.topics) {
    const auto topic = metadata.FindTopic(name);
    if (topic == nullptr) continue;
    if (topic->kind != TopicKind::kRecords) {
      return Invalid("topic '" + name + "' is internal: it has no records for a queue");
    }
    if (name == queue.config.dead_letter_topic) {
      return Invalid("topic '" + name + "' takes this queue's dead letters, which would circle; " +
                     "read them with another queue");
    }
    queue.topics.emplace(KeyOf(*topic),
                         QueueBinding{.id = metadata.version,
                                      .partitions = static_cast<int32_t>(topic->partitions.size()),
                                      .start_ms = StartOfBinding(change, queue.config)});
  }
  if (queue.topics.size() <= kMaxTopicsOfQueue) return {};
  return Invalid("a queue reads 100 topics at most; use another queue for some");
}

}  // namespace

Status CheckQueueLimits(const ClusterMetadata& metadata, const QueueChange& change) {
  using Kind = QueueChange::Kind;
  if (metadata.queues == nullptr || change.kind > Kind::kConfigure) return {};
  const auto known = FindQueue(metadata, change.name);
  if (known != nullptr) return CheckRoomInTopics(metadata, *known, change.topics);
  quotas::UserShares queues;
  for (const auto& [name, queue] : metadata.queues->by_name) queues.Add(queue->owner, 1);
  if (queues.RoomOf(change.owner, kMaxQueues) == 0) {
    return NoRoomForQueue("the cluster has its 1,000 queues", queues);
  }
  return CheckRoomInTopics(metadata, {.name = change.name, .owner = change.owner}, change.topics);
}

Status CheckQueuesMayGrow(const ClusterMetadata& metadata, const TopicInfo& topic, size_t added) {
  if (metadata.queues == nullptr) return {};
  quotas::UserShares partitions = QueuedPartitions(metadata);
  auto [reader, end] = metadata.queues->by_topic.equal_range(KeyOf(topic));
  for (; reader != end; ++reader)
    TRY(AddQueuedPartitions(reader->second->owner, added, partitions));
  return {};
}

Status ApplyQueueChange(const QueueChange& change, ClusterMetadata* metadata) {
  using Kind = QueueChange::Kind;
  TRY(CheckQueueName(change.name));
  if (change.kind > Kind::kConfigure && FindQueue(*metadata, change.name) == nullptr) {
    return NoSuchQueue(change.name);
  }
  TRY_ASSIGN(QueueInfo queue, Configured(*metadata, change));
  std::erase_if(queue.topics, [&](const auto& entry) {
    const auto topic = metadata->FindTopicOfGroup(entry.first);
    return topic == nullptr || change.kind >= Kind::kDelete ||
           (change.kind == Kind::kUnbind && std::ranges::count(change.topics, topic->name) > 0);
  });
  if (change.kind == Kind::kBind) TRY(BindTopics(*metadata, change, queue));
  if (change.kind >= Kind::kDelete) queue.exists = false;
  QueueSet all = metadata->queues ? *metadata->queues : QueueSet();
  if (change.kind == Kind::kErase || (!queue.exists && queue.configs.empty())) {
    all.Erase(change.name);
  } else {
    all.Put(std::make_shared<const QueueInfo>(std::move(queue)));
  }
  metadata->queues = all.by_name.empty() ? nullptr : std::make_shared<const QueueSet>(all);
  return {};
}

}  // namespace jangada::server
