// The service Trash: lists, undeletes and purges deleted topics.
#include <algorithm>
#include <utility>
#include <vector>

#include "jangada/v1/trash.grpc.pb.h"
#include "server/broker/trash_admin.h"
#include "server/cluster/inspection.h"
#include "server/cluster/topic_config.h"
#include "server/grpc/call/loaded_metadata.h"
#include "server/grpc/services.h"

namespace jangada::server::grpc_api {
namespace {

/// Checks how a request names a deleted topic; nullopt: by its name alone.
Result<std::optional<Uuid>> CheckedId(const std::string& name, const std::string& text) {
  TRY(CheckTopicName(name));
  const std::optional<Uuid> id = Uuid::Parse(text);
  if (id || text.empty()) return id;
  return Error{ErrorCode::kInvalidArgument,
               "'" + text + "' is not the id of a topic; copy one from `jangada topic trash`"};
}

/// Nothing is written to a deleted topic, so one answer of its leader decides.
bool IsLaggingInTrash(const TopicPartition& name, const Result<PartitionView>& view) {
  if (!view.ok()) return !WasPurged(name, view.error());
  return view->reassigning || !std::ranges::all_of(view->replicas, &ReplicaView::caught_up);
}

/// `response` lists the topics of `trash`, and outlives `answer`.
void AddLaggingPartitions(Broker& broker, const TrashContents& trash,
                          v1::ListTrashResponse* response, Callback<Status> answer) {
  std::vector<TopicPartition> names;
  for (const auto& topic : trash.topics) {
    for (const PartitionInfo& partition : topic->partitions) {
      names.push_back(InspectedName(*topic, partition.partition));
    }
  }
  InspectAll(
      [&broker](TopicPartition name, Callback<Result<PartitionView>> done) {
        broker.InspectPartition(std::move(name), std::move(done));
      },
      names,
      [names, response,
       answer = std::move(answer)](const std::vector<Result<PartitionView>>& views) mutable {
        size_t next = 0;
        for (v1::ListTrashResponse::Topic& topic : *response->mutable_topics()) {
          for (int32_t partition = 0; partition < topic.partitions(); ++partition, ++next) {
            if (IsLaggingInTrash(names[next], views[next])) topic.add_lagging_partitions(partition);
          }
        }
        answer(Status());
      });
}

void ServeListTrash(UnaryCall* call, const v1::ListTrashRequest* request,
                    v1::ListTrashResponse* response) {
  if (!call->Passes(CheckLoaded(*call->broker().metadata()))) return;
  const Result<TrashContents> trash = call->options().trash_admin->ListTrash();
  if (!trash.ok()) return call->Fail(trash.error());
  response->set_retention_ms(trash->retention_ms);
  for (const auto& topic : trash->topics) {
    auto* to = response->add_topics();
    to->set_name(topic->name);
    to->set_topic_id(topic->id.ToString());
    to->set_partitions(static_cast<int32_t>(topic->partitions.size()));
    to->set_replication_factor(topic->replication_factor);
    to->set_deleted_at_ms(*topic->deleted_at_ms);
  }
  if (!request->check_replicas()) return call->Answer();
  AddLaggingPartitions(call->broker(), *trash, response, AnswerTo(call));
}

void ServeUndeleteTopic(UnaryCall* call, const v1::UndeleteTopicRequest* request,
                        v1::UndeleteTopicResponse*) {
  const auto id = CheckedId(request->name(), request->topic_id());
  if (!id.ok()) return call->Fail(id.error());
  const Status named = request->new_name().empty() ? Status() : CheckTopicName(request->new_name());
  if (!named.ok()) return call->Fail(named.error());
  call->options().trash_admin->UndeleteTopic(request->name(), *id, request->new_name(),
                                             AnswerTo(call));
}

void ServePurgeTopic(UnaryCall* call, const v1::PurgeTopicRequest* request,
                     v1::PurgeTopicResponse*) {
  const auto id = CheckedId(request->name(), request->topic_id());
  if (!id.ok()) return call->Fail(id.error());
  call->options().trash_admin->PurgeTopic(request->name(), *id, AnswerTo(call));
}

void ServeEraseTopic(UnaryCall* call, const v1::EraseTopicRequest* request,
                     v1::EraseTopicResponse*) {
  if (!call->Passes(CheckTopicName(request->name()))) return;
  call->options().trash_admin->EraseTopic(request->name(), AnswerTo(call));
}

}  // namespace

void AddTrashService(Router& router) {
  router.AddService<v1::Trash>();
  router.AddUnary(ServeListTrash);
  router.AddUnary(ServeUndeleteTopic);
  router.AddUnary(ServePurgeTopic);
  router.AddUnary(ServeEraseTopic);
}

}  // namespace jangada::server::grpc_api
