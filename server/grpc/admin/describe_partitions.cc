// Admin.DescribePartitions: asks each partition's leader, all at once, and tells what this node
// knows of those that have none.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/latch.h"
#include "server/grpc/admin/admin_service.h"
#include "server/grpc/admin/await_followers.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/loaded_metadata.h"
#include "server/grpc/call/unary_call.h"
#include "server/grpc/forwarding/partition_views.h"
#include "server/reports/partition_health.h"

namespace jangada::server::grpc_api {
namespace {

Result<std::vector<TopicPartition>> PartitionsAskedFor(const v1::DescribePartitionsRequest& request,
                                                       const ClusterMetadata& metadata) {
  std::vector<TopicPartition> wanted;
  for (const auto& id : request.partitions()) {
    TRY(CheckWhere(id.topic(), id.partition()));
    const auto topic = metadata.FindTopic(id.topic());
    if (topic == nullptr || static_cast<size_t>(id.partition()) >= topic->partitions.size()) {
      return Error{ErrorCode::kUnknownTopic, "There is no partition " +
                                                 std::to_string(id.partition()) + " of a topic \"" +
                                                 id.topic() + "\"."};
    }
    wanted.push_back({id.topic(), id.partition()});
  }
  const auto add_topic = [&wanted](const TopicInfo& topic) {
    for (const auto& partition : topic.partitions)
      wanted.push_back({topic.name, partition.partition});
  };
  for (const std::string& name : request.topics()) {
    const auto topic = metadata.FindTopic(name);
    if (topic == nullptr)
      return Error{ErrorCode::kUnknownTopic, "There is no topic \"" + name + "\"."};
    add_topic(*topic);
    TRY(CheckRepeats(wanted.size()));
  }
  if (request.partitions().empty() && request.topics().empty()) {
    for (const auto& [name, topic] : metadata.topics) add_topic(*topic);
  }
  return wanted;
}

/// What this node knows of a partition whose leader did not answer.
PartitionView ViewFromMetadata(const TopicPartition& where, const Broker& broker) {
  PartitionView view{.where = where};
  view.leader = broker.LeaderOf(where);
  const auto topic = broker.metadata()->FindTopic(where.topic);
  if (topic != nullptr && static_cast<size_t>(where.partition) < topic->partitions.size()) {
    const PartitionInfo& info = topic->partitions[static_cast<size_t>(where.partition)];
    view.group = info.group;
    view.desired_replicas = info.replicas;
  }
  return view;
}

void Describe(UnaryCall* call, const std::vector<TopicPartition>& wanted, int64_t wait_us,
              v1::DescribePartitionsResponse* response) {
  response->set_controller_node_id(ControllerOf(call->broker()));
  if (wanted.empty()) return call->Answer();
  ServiceContext& shared = call->shared();
  const CallScope scope = call->scope().WithDeadline(AfterNow(wait_us));
  const auto views = std::make_shared<std::vector<PartitionView>>(wanted.size());
  const auto latch =
      std::make_shared<Latch>(static_cast<int>(wanted.size()), [call, response, views] {
        // Only now: while a leader was waited for, it was perhaps noticed that its node is dead.
        const Broker& broker = call->broker();
        const std::map<NodeId, NodeView> nodes = broker.Nodes();
        const ClusterMetadataPtr metadata = broker.metadata();
        for (const PartitionView& view : *views) {
          v1::PartitionState* state = response->add_partitions();
          ToProto(view, state);
          ToProto(JudgePartition(view, *metadata, nodes), state);
        }
        call->Answer();
      });
  PartitionViews::Collect(
      shared.forwarding, wanted, scope,
      [&broker = shared.broker, scope, latch, views](size_t place, const TopicPartition& where,
                                                     std::optional<PartitionView> answer) {
        auto finish = [latch, view = &(*views)[place]](PartitionView last) {
          *view = std::move(last);
          latch->Done();
        };
        if (!answer) return finish(ViewFromMetadata(where, broker));
        // The node of another leader has waited for the followers itself.
        if (answer->leader != broker.self()) return finish(*std::move(answer));
        AwaitFollowers(broker, *std::move(answer),
                       std::min(kAwaitFollowersUs, scope.MicrosLeft() / 2), std::move(finish));
      });
}

}  // namespace

void ServeDescribePartitions(UnaryCall* call, const v1::DescribePartitionsRequest* request,
                             v1::DescribePartitionsResponse* response) {
  call->SetTimeLimit(kMaxCallUs);
  const auto wait_us =
      WaitOf("max_wait_ms", request->max_wait_ms(), kDefaultDescribeWaitUs, kMaxFetchWaitUs);
  if (!wait_us.ok()) return call->Fail(wait_us.error());
  // Not passed through Resolve, where GCC 12 takes the moved vector for uninitialized.
  const auto wanted = std::make_shared<std::vector<TopicPartition>>();
  call->forwarding().Resolve<size_t>(
      call->scope(),
      [request, wanted](const ClusterMetadata& metadata) -> Result<size_t> {
        TRY_ASSIGN(*wanted, PartitionsAskedFor(*request, metadata));
        if (wanted->empty()) TRY(CheckLoaded(metadata));
        return wanted->size();
      },
      [call, wanted, wait_us = *wait_us, response](const Result<size_t>& found) {
        found.ok() ? Describe(call, *wanted, wait_us, response) : call->Fail(found.error());
      });
}

}  // namespace jangada::server::grpc_api
