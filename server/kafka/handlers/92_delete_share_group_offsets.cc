// DeleteShareGroupOffsets, key 92, v0, at any node: a queue without workers forgets topics. If it
// reads one again, it begins where its settings say.
#include <utility>

#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"
#include "server/kafka/handlers/share_groups.h"

namespace jangada::server::kafka {

void HandleDeleteShareGroupOffsets(Call<DeleteShareGroupOffsetsRequest> call) {
  OnceEach(call.request.topics, [](const auto& topic) { return topic.name; });
  const ClusterMetadataPtr metadata = call.broker().metadata();
  const auto queue = FindQueue(*metadata, call.request.group_id);
  if (queue == nullptr || !queue->exists) {
    return call.Answer({.error_code = Code::kGroupIdNotFound,
                        .error_message = NoSuchQueue(call.request.group_id).message});
  }
  QueueChange change{.kind = QueueChange::Kind::kUnbind, .name = queue->name};
  DeleteShareGroupOffsetsResponse response;
  for (const auto& asked : call.request.topics) {
    auto& answer = response.topics.emplace_back();
    answer.name = asked.name;
    const auto topic = metadata->FindTopic(asked.name);
    if (topic != nullptr) answer.id = topic->id;
    if (topic != nullptr && queue->topics.contains(KeyOf(*topic))) {
      change.topics.push_back(asked.name);
    } else {
      answer.error_code = Code::kUnknownTopicOrPartition;
      answer.error_message = "The group has no offsets of this topic.";
    }
  }
  if (change.topics.empty()) return call.Answer(response);
  auto answer = [response = std::move(response)](Call<DeleteShareGroupOffsetsRequest>& asked,
                                                 const Status& changed) {
    if (changed.ok()) return asked.Answer(response);
    asked.Answer({.error_code = ShareGroupCodeOf(changed.error().code),
                  .error_message = changed.error().message});
  };
  QueueBroker& queues = call.broker().queues();
  queues.Change(std::move(change), ContinueWith<Status>(std::move(call), std::move(answer)));
}

}  // namespace jangada::server::kafka
