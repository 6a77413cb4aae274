// ListPartitionReassignments, key 46, v0, on any node: the partitions whose group has other voters
// than they are to have, as their leaders say. One whose leader can't be asked counts as on the
// move as long as nodes are to leave it.
#include <algorithm>
#include <memory>
#include <mutex>
#include <optional>
#include <set>

#include "base/latch.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

using Reassignments = ListPartitionReassignmentsResponse;

struct ListReassignmentsWork {
  explicit ListReassignmentsWork(Call<ListPartitionReassignmentsRequest> its_call)
      : call(std::move(its_call)) {}
  Call<ListPartitionReassignmentsRequest> call;
  std::mutex mutex;
  std::map<TopicPartition, Reassignments::Partition> moving;  // guarded by mutex

  void End() {
    Reassignments response;
    for (auto& [where, partition] : moving) {
      if (response.topics.empty() || response.topics.back().name != where.topic) {
        response.topics.push_back({.name = where.topic});
      }
      response.topics.back().partitions.push_back(std::move(partition));
    }
    call.Answer(response);
  }
};

bool Contains(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

Reassignments::Partition Describe(const PartitionInfo& info, const PartitionView& view) {
  Reassignments::Partition partition{.index = info.partition};
  for (const NodeId node : info.replicas) {
    partition.replicas.push_back(node.value());
    const bool votes = std::any_of(
        view.replicas.begin(), view.replicas.end(),
        [node](const ReplicaView& replica) { return replica.node == node && replica.voter; });
    if (!votes) partition.adding_replicas.push_back(node.value());
  }
  for (const ReplicaView& replica : view.replicas) {
    if (Contains(info.replicas, replica.node)) continue;
    partition.replicas.push_back(replica.node.value());
    partition.removing_replicas.push_back(replica.node.value());
  }
  return partition;
}

/// Without its leader's word: tools take who is added off the replicas that there should be.
Reassignments::Partition DescribeFromAfar(const PartitionInfo& info) {
  Reassignments::Partition partition{.index = info.partition};
  for (const NodeId node : info.replicas) partition.replicas.push_back(node.value());
  for (const NodeId node : info.leaving) {
    partition.replicas.push_back(node.value());
    partition.removing_replicas.push_back(node.value());
  }
  return partition;
}

/// nullopt: all.
std::optional<std::set<TopicPartition>> AskedFor(const ListPartitionReassignmentsRequest& request) {
  if (!request.topics) return std::nullopt;
  std::set<TopicPartition> asked;
  for (const auto& topic : *request.topics) {
    for (const int32_t partition : topic.partitions) asked.insert({topic.name, partition});
  }
  return asked;
}

}  // namespace

void HandleListPartitionReassignments(Call<ListPartitionReassignmentsRequest> call) {
  auto work = std::make_shared<ListReassignmentsWork>(std::move(call));
  const ClusterMetadataPtr metadata = work->call.broker().metadata();
  const auto asked = AskedFor(work->call.request);
  std::vector<std::pair<TopicPartition, PartitionInfo>> suspects;
  for (const auto& [name, topic] : metadata->topics) {
    for (const PartitionInfo& partition : topic->partitions) {
      const TopicPartition where{name, partition.partition};
      // A partition whose replicas were never changed is where it should be.
      if (partition.revision == kFirstRevision || (asked && !asked->contains(where))) continue;
      suspects.emplace_back(where, partition);
    }
  }
  auto left =
      std::make_shared<Latch>(static_cast<int>(suspects.size()) + 1, [work] { work->End(); });
  for (const auto& [where, info] : suspects) {
    work->call.broker().InspectPartition(
        where, [work, left, where = where, info = info](const Result<PartitionView>& view) {
          if (view.ok() ? view->reassigning : !info.leaving.empty()) {
            const std::lock_guard lock(work->mutex);
            work->moving[where] = view.ok() ? Describe(info, *view) : DescribeFromAfar(info);
          }
          left->Done();
        });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
