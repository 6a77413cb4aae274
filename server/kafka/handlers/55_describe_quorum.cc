// DescribeQuorum, key 55, v0 to v2, on any node: the controller's Raft group as its leader sees it,
// under the name of Kafka's metadata log. Offsets are the indexes of entries, directory ids those
// of the nodes' disks. The two times of a replica are the present if it is heard, and caught up;
// else they are not known.
#include <utility>

#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

constexpr const char* kMetadataTopic = "__cluster_metadata";

bool NamesMetadataLog(const DescribeQuorumRequest& request) {
  if (request.topics.size() != 1) return false;
  const DescribeQuorumRequest::Topic& topic = request.topics.front();
  return topic.name == kMetadataTopic && topic.partitions.size() == 1 &&
         topic.partitions.front().index == 0;
}

DescribeQuorumResponse ResponseOf(const Broker& broker, const PartitionView& view) {
  const ClusterMetadataPtr metadata = broker.metadata();
  const int64_t now_ms = broker.DateMs();
  DescribeQuorumResponse response;
  DescribeQuorumResponse::Partition log{.leader_id = view.leader ? view.leader->value() : -1,
                                        .leader_epoch = static_cast<int32_t>(view.leader_epoch),
                                        .high_watermark = view.high_watermark};
  for (const ReplicaView& replica : view.replicas) {
    const NodeInfo* node = metadata->FindNode(replica.node);
    (replica.voter ? log.voters : log.observers)
        .push_back({.node_id = replica.node.value(),
                    .directory_id = node != nullptr ? node->disk_id : Uuid(),
                    .log_end_offset = static_cast<int64_t>(replica.match_index),
                    .last_fetch_ms = replica.live ? now_ms : -1,
                    .last_caught_up_ms = replica.caught_up ? now_ms : -1});
    if (node == nullptr || !replica.voter) continue;
    response.nodes.push_back({.node_id = replica.node.value(),
                              .listeners = {{"PEER", node->peer.host, node->peer.port}}});
  }
  response.topics.push_back({.name = kMetadataTopic, .partitions = {std::move(log)}});
  return response;
}

}  // namespace

void HandleDescribeQuorum(Call<DescribeQuorumRequest> call) {
  if (!NamesMetadataLog(call.request)) {
    return call.Answer({.error_code = Code::kUnknownTopicOrPartition,
                        .error_message = "only partition 0 of __cluster_metadata has a quorum"});
  }
  Broker& broker = call.broker();
  broker.InspectController([call = std::move(call)](const Result<PartitionView>& view) mutable {
    if (view.ok()) return call.Answer(ResponseOf(call.broker(), *view));
    // Java's admin client asks again after NOT_LEADER_OR_FOLLOWER.
    const bool lasts = view.error().code == ErrorCode::kFailedPrecondition;
    call.Answer({.error_code = lasts ? Code::kInvalidRequest : Code::kNotLeaderOrFollower,
                 .error_message = view.error().message});
  });
}

}  // namespace jangada::server::kafka
