#include "server/grpc/admin/trash_service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/cluster/inspection.h"
#include "server/cluster/topic_config.h"
#include "server/grpc/call/plain_call.h"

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
  if (!view.ok()) return !IsUnknownToLeader(name, view.error());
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

}  // namespace

grpc::ServerUnaryReactor* TrashService::ListTrash(grpc::CallbackServerContext* context,
                                                  const v1::ListTrashRequest* request,
                                                  v1::ListTrashResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    const Result<TrashContents> trash = admin_.ListTrash();
    if (!trash.ok()) return answer(trash.error());
    response->set_retention_ms(trash->retention_ms);
    for (const auto& topic : trash->topics) {
      auto* to = response->add_topics();
      to->set_name(topic->name);
      to->set_topic_id(topic->id.ToString());
      to->set_partitions(static_cast<int32_t>(topic->partitions.size()));
      to->set_replication_factor(topic->replication_factor);
      to->set_deleted_at_ms(*topic->deleted_at_ms);
    }
    if (!request->check_replicas()) return answer(Status());
    AddLaggingPartitions(broker_, *trash, response, std::move(answer));
  });
}

grpc::ServerUnaryReactor* TrashService::UndeleteTopic(grpc::CallbackServerContext* context,
                                                      const v1::UndeleteTopicRequest* request,
                                                      v1::UndeleteTopicResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    const auto id = CheckedId(request->name(), request->topic_id());
    if (!id.ok()) return answer(id.error());
    const Status named =
        request->new_name().empty() ? Status() : CheckTopicName(request->new_name());
    if (!named.ok()) return answer(named);
    admin_.UndeleteTopic(request->name(), *id, request->new_name(), std::move(answer));
  });
}

grpc::ServerUnaryReactor* TrashService::PurgeTopic(grpc::CallbackServerContext* context,
                                                   const v1::PurgeTopicRequest* request,
                                                   v1::PurgeTopicResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    const auto id = CheckedId(request->name(), request->topic_id());
    if (!id.ok()) return answer(id.error());
    admin_.PurgeTopic(request->name(), *id, std::move(answer));
  });
}

grpc::ServerUnaryReactor* TrashService::EraseTopic(grpc::CallbackServerContext* context,
                                                   const v1::EraseTopicRequest* request,
                                                   v1::EraseTopicResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    if (const Status named = CheckTopicName(request->name()); !named.ok()) return answer(named);
    admin_.EraseTopic(request->name(), std::move(answer));
  });
}

}  // namespace jangada::server::grpc_api
