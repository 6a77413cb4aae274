#include "server/broker/partition_access.h"

#include <string>

namespace jangada::server {

Result<GroupId> GroupOf(const ClusterMetadata& metadata, const TopicPartition& where) {
  const auto topic = metadata.FindTopic(where.topic);
  if (topic == nullptr) {
    return Error{ErrorCode::kUnknownTopic,
                 "there is no topic \"" + where.topic + "\"; create it first"};
  }
  if (where.partition < 0 || static_cast<size_t>(where.partition) >= topic->partitions.size()) {
    return Error{ErrorCode::kUnknownTopic, "topic \"" + where.topic + "\" has no partition " +
                                               std::to_string(where.partition) +
                                               "; its partitions are 0 to " +
                                               std::to_string(topic->partitions.size() - 1)};
  }
  return topic->partitions[static_cast<size_t>(where.partition)].group;
}

Error NotForClients(const TopicPartition& where) {
  return {ErrorCode::kPermissionDenied,
          "topic \"" + where.topic + "\" is internal: it has no records to read or write"};
}

Error NoPartition(ShardReplicas& host, GroupId group, const TopicPartition& where) {
  if (host.Find(group) != nullptr) return NotForClients(where);
  return {ErrorCode::kNotLeader, "this node does not lead partition " +
                                     std::to_string(where.partition) + " of topic \"" +
                                     where.topic + "\"; ask its leader"};
}

}  // namespace jangada::server
