// AlterReplicaLogDirs, key 34, v0 to v2. A node has one log directory, so nothing ever moves: the
// request succeeds where it names that directory and a replica that is placed on this node. Kafka's
// tool repeats it after REPLICA_NOT_AVAILABLE, until the node knows of the reassignment.
#include <algorithm>
#include <utility>

#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

bool IsPlacedOn(NodeId node, const TopicInfo* topic, int32_t index) {
  if (topic == nullptr || index < 0 || index >= std::ssize(topic->partitions)) return false;
  const PartitionInfo& partition = topic->partitions[static_cast<size_t>(index)];
  return std::ranges::count(partition.replicas, node) > 0 ||
         std::ranges::count(partition.leaving, node) > 0;
}

}  // namespace

void HandleAlterReplicaLogDirs(Call<AlterReplicaLogDirsRequest> call) {
  const Broker& broker = call.broker();
  const std::string path = broker.LogDir().path;
  const ClusterMetadataPtr metadata = broker.metadata();
  AlterReplicaLogDirsResponse response;
  for (const AlterReplicaLogDirsRequest::Dir& dir : call.request.dirs) {
    for (const AlterReplicaLogDirsRequest::Topic& asked : dir.topics) {
      const auto topic = metadata->FindTopic(asked.name);
      AlterReplicaLogDirsResponse::Topic answer{.name = asked.name};
      for (const int32_t index : asked.partitions) {
        const bool is_here = IsPlacedOn(broker.self(), topic.get(), index);
        const Code placed = is_here ? Code::kNone : Code::kReplicaNotAvailable;
        answer.partitions.push_back({index, dir.path == path ? placed : Code::kLogDirNotFound});
      }
      response.topics.push_back(std::move(answer));
    }
  }
  call.Answer(response);
}

}  // namespace jangada::server::kafka
