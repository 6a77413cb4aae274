// ShareGroupHeartbeat, key 76, v1, at any node: a worker joins a queue, learns its partitions and
// leaves by it. No member is ever fenced. Below the feature level it is UNSUPPORTED_VERSION;
// librdkafka would look for a coordinator for ever if the key were not advertised.
#include <utility>

#include "server/broker/queue_broker.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

void HandleShareGroupHeartbeat(Call<ShareGroupHeartbeatRequest> call) {
  const ShareGroupHeartbeatRequest& asked = call.request;
  if (asked.member_id.empty()) {
    return call.Answer(
        {.error_code = Code::kInvalidRequest, .error_message = "The member id is empty."});
  }
  QueueHeartbeat heartbeat{.queue = asked.group_id,
                           .member = asked.member_id,
                           .epoch = asked.member_epoch,
                           .topics = asked.subscribed_topics,
                           .client_id = call.client_id(),
                           .client_host = "/" + call.connection().address(),
                           .owner = call.connection().owner()};
  // As in Kafka, a name that no topic can have gets no partitions. A refusal would end the
  // consumer.
  if (heartbeat.topics) {
    std::erase_if(*heartbeat.topics,
                  [](const std::string& topic) { return !CheckTopicName(topic).ok(); });
  }
  const auto answer = [](Call<ShareGroupHeartbeatRequest>& its_call, QueueAssignment got) {
    ShareGroupHeartbeatResponse response{.error_code = CodeOf(got.error)};
    if (!got.message.empty()) response.error_message = std::move(got.message);
    if (got.error != GroupError::kNone) return its_call.Answer(response);
    response.member_id = its_call.request.member_id;
    response.member_epoch = got.epoch;
    response.heartbeat_interval_ms = got.interval_ms;
    if (got.partitions) {
      ShareGroupHeartbeatResponse::Assignment& assignment = response.assignment.emplace();
      for (AssignedPartitions& topic : *got.partitions) {
        assignment.topics.push_back({topic.topic_id, std::move(topic.partitions)});
      }
    }
    its_call.Answer(response);
  };
  QueueBroker& queues = call.broker().queues();
  queues.Heartbeat(std::move(heartbeat), ContinueWith<QueueAssignment>(std::move(call), answer));
}

}  // namespace jangada::server::kafka
