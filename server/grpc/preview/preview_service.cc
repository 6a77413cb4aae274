#include "server/grpc/preview/preview_service.h"

#include <optional>

#include "base/latch.h"
#include "jangada/v1/preview.grpc.pb.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/services.h"

namespace jangada::server::grpc_api {
namespace {

std::string RiskOfFewReplicas(const std::vector<NodeId>& replicas) {
  if (replicas.size() > 2) return "";
  if (replicas.size() == 2) return " It would be unavailable while either node is down.";
  return " Its records would be lost with the disk of node " +
         std::to_string(replicas.front().value()) + ".";
}

void ServePreviewMovePartition(UnaryCall* call, const v1::PreviewMovePartitionRequest* request,
                               v1::PreviewResponse* response) {
  const v1::MovePartitionRequest& change = request->change();
  if (!call->Passes(CheckWhere(change.topic(), change.partition()))) return;
  auto replicas = ReplicasFrom("replicas", change.replicas());
  if (!replicas.ok()) return call->Fail(replicas.error());
  auto compare = [call, response, partition = static_cast<size_t>(change.partition()),
                  after = *std::move(replicas)](const std::shared_ptr<const TopicInfo>& topic) {
    const size_t before =
        partition < topic->partitions.size() ? topic->partitions[partition].replicas.size() : 0;
    if (!after.empty() && after.size() < before) {
      AddWarning(response, v1::ChangeWarning::FEWER_REPLICAS,
                 "Partition " + std::to_string(partition) + " of " + topic->name +
                     " would keep only " + std::to_string(after.size()) + " of its " +
                     std::to_string(before) + " replicas." + RiskOfFewReplicas(after));
    }
    call->Answer();
  };
  WithTopic(call, change.topic(), std::move(compare));
}

}  // namespace

void WithTopic(UnaryCall* call, const std::string& name,
               Callback<std::shared_ptr<const TopicInfo>> found) {
  using Topic = std::shared_ptr<const TopicInfo>;
  if (!call->Passes(CheckTopicName(name))) return;
  call->forwarding().Resolve<Topic>(
      call->scope(),
      [name](const ClusterMetadata& metadata) -> Result<Topic> {
        if (Topic topic = metadata.FindTopic(name)) return topic;
        return Error{ErrorCode::kUnknownTopic, "There is no topic \"" + name + "\"."};
      },
      [call, found = std::move(found)](const Result<Topic>& topic) mutable {
        topic.ok() ? found(*topic) : call->Fail(topic.error());
      });
}

CallScope ScopeOfNode(const UnaryCall& call) {
  CallScope scope = call.scope();
  scope.forwarded = scope.no_forward = false;
  scope.anonymous_client.reset();
  return scope;
}

void ListTopicEnds(UnaryCall* call, const TopicInfo& topic,
                   Callback<Result<std::vector<PartitionEnds>>> done) {
  std::vector<TopicPartition> partitions;
  for (const PartitionInfo& one : topic.partitions)
    partitions.push_back({topic.name, one.partition});
  const auto answers =
      std::make_shared<std::vector<std::optional<PartitionEnds>>>(partitions.size());
  auto conclude = [answers, done = std::move(done)]() mutable {
    std::vector<PartitionEnds> all;
    for (const std::optional<PartitionEnds>& ends : *answers) {
      if (!ends) return done(Error{ErrorCode::kUnavailable, "A partition does not answer."});
      all.push_back(*ends);
    }
    done(std::move(all));
  };
  // One more than there are answers, so that the call outlives ListEnds.
  const auto latch = std::make_shared<Latch>(
      static_cast<int>(partitions.size()) + 1,
      [conclude = std::move(conclude)]() mutable { RunAfter(0, std::move(conclude)); });
  call->forwarding().ListEnds(
      partitions, ScopeOfNode(*call),
      [answers, latch](const TopicPartition& where, const Result<PartitionEnds>& ends) {
        if (ends.ok()) (*answers)[static_cast<size_t>(where.partition)] = *ends;
        latch->Done();
      });
  latch->Done();
}

void AddPreviewService(Router& router) {
  router.AddService<v1::Preview>();
  router.AddUnary(ServePreviewAlterTopicConfigs);
  router.AddUnary(ServePreviewCreatePartitions);
  router.AddUnary(ServePreviewMovePartition);
}

}  // namespace jangada::server::grpc_api
