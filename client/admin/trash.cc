#include "client/admin/trash.h"

#include "client/routing/ask.h"
#include "jangada/v1/trash.pb.h"

namespace jangada::client {

Result<TrashView> TrashCalls::List(bool check_replicas) const {
  v1::ListTrashRequest request;
  request.set_check_replicas(check_replicas);
  TRY_ASSIGN(const auto response,
             Ask<v1::ListTrashResponse>(client.core(), CallKind::kList, timeout_ms, request));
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
  return Ask<v1::UndeleteTopicResponse>(client.core(), CallKind::kChangeOnce, timeout_ms, request)
      .status();
}

Status TrashCalls::Purge(const std::string& name, const std::string& id) const {
  v1::PurgeTopicRequest request;
  request.set_name(name);
  request.set_topic_id(id);
  return Ask<v1::PurgeTopicResponse>(client.core(), CallKind::kChangeOnce, timeout_ms, request)
      .status();
}

Status TrashCalls::Erase(const std::string& name) const {
  v1::EraseTopicRequest request;
  request.set_name(name);
  return Ask<v1::EraseTopicResponse>(client.core(), CallKind::kChangeOnce, timeout_ms, request)
      .status();
}

}  // namespace jangada::client
