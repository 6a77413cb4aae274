#include "client/admin/trash.h"

#include "client/routing/grpc_any_node.h"
#include "jangada/v1/trash.grpc.pb.h"

namespace jangada::client {

Result<TrashView> TrashCalls::List(bool check_replicas) const {
  v1::ListTrashRequest request;
  request.set_check_replicas(check_replicas);
  TRY_ASSIGN(const auto response, CallAnyNode(client, timeout_ms, CallKind::kRead,
                                              &v1::Trash::Stub::ListTrash, request));
  TrashView view{.topics = {}, .retention_ms = response.retention_ms()};
  for (const auto& topic : response.topics()) {
    view.topics.push_back({topic.name(),
                           topic.topic_id(),
                           topic.partitions(),
                           topic.replication_factor(),
                           topic.deleted_at_ms(),
                           {topic.lagging_partitions().begin(), topic.lagging_partitions().end()}});
  }
  return view;
}

Status TrashCalls::Undelete(const std::string& name, const std::string& id,
                            const std::string& new_name) const {
  v1::UndeleteTopicRequest request;
  request.set_name(name);
  request.set_topic_id(id);
  request.set_new_name(new_name);
  TRY(CallAnyNode(client, timeout_ms, CallKind::kChange, &v1::Trash::Stub::UndeleteTopic, request));
  return {};
}

Status TrashCalls::Purge(const std::string& name, const std::string& id) const {
  v1::PurgeTopicRequest request;
  request.set_name(name);
  request.set_topic_id(id);
  TRY(CallAnyNode(client, timeout_ms, CallKind::kChange, &v1::Trash::Stub::PurgeTopic, request));
  return {};
}

Status TrashCalls::Erase(const std::string& name) const {
  v1::EraseTopicRequest request;
  request.set_name(name);
  TRY(CallAnyNode(client, timeout_ms, CallKind::kChange, &v1::Trash::Stub::EraseTopic, request));
  return {};
}

}  // namespace jangada::client
