// ConsumerGroupHeartbeat, key 68, v0 and v1, at the group's coordinator: a member joins, learns its
// partitions, confirms them and leaves by it. It is answered once its change is written, and never
// waits for other members. In version 0 the coordinator makes the member's id; version 1 brings
// patterns. Below the feature level it is UNSUPPORTED_VERSION, after which clients end or fall back
// to the classic protocol; librdkafka would wait for ever if the key were not advertised.
#include <utility>

#include "server/broker/group_broker.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/access/gate.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/security/security.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kFirstWithOwnId = 1;

ConsumerHeartbeat HeartbeatOf(Call<ConsumerGroupHeartbeatRequest>& call) {
  ConsumerGroupHeartbeatRequest& asked = call.request;
  ConsumerHeartbeat heartbeat{.group = std::move(asked.group_id),
                              .member_id = std::move(asked.member_id),
                              .epoch = asked.member_epoch,
                              .instance_id = std::move(asked.instance_id),
                              .rack = std::move(asked.rack_id),
                              .client_id = call.client_id(),
                              .client_host = "/" + call.connection().address(),
                              .topics = std::move(asked.subscribed_topic_names),
                              .pattern = std::move(asked.subscribed_topic_regex),
                              .assignor = std::move(asked.server_assignor),
                              .owner = call.connection().owner()};
  if (asked.rebalance_timeout_ms >= 0) heartbeat.rebalance_timeout_ms = asked.rebalance_timeout_ms;
  if (asked.topic_partitions) {
    std::vector<PartitionsOfTopic>& owned = heartbeat.owned.emplace();
    for (TopicIdIndexes& topic : *asked.topic_partitions) {
      owned.push_back({topic.topic_id, {}, std::move(topic.partitions)});
    }
  }
  const security::Security* security = call.shared().options.security;
  if (security != nullptr && security->enforces_acls()) {
    heartbeat.viewer.name = call.connection().caller()->principal + heartbeat.client_host;
    heartbeat.viewer.may_see = [gate = Gate(call)](const std::string& topic) {
      return gate.Shows(security::Resource::Topic(topic));
    };
  }
  return heartbeat;
}

ConsumerGroupHeartbeatResponse ResponseOf(ConsumerAnswer answer) {
  ConsumerGroupHeartbeatResponse response{.error_code = CodeOf(answer.error)};
  if (!answer.message.empty()) response.error_message = std::move(answer.message);
  if (answer.error != GroupError::kNone) return response;
  response.member_id = std::move(answer.member_id);
  response.member_epoch = answer.epoch;
  response.heartbeat_interval_ms = answer.interval_ms;
  if (!answer.assignment) return response;
  ConsumerGroupHeartbeatResponse::Assignment assignment;
  for (PartitionsOfTopic& topic : *answer.assignment) {
    assignment.topic_partitions.push_back({topic.id, std::move(topic.partitions)});
  }
  response.assignment = std::move(assignment);
  return response;
}

}  // namespace

void HandleConsumerGroupHeartbeat(Call<ConsumerGroupHeartbeatRequest> call) {
  if (call.version() >= kFirstWithOwnId && call.request.member_id.empty()) {
    return call.Answer(
        {.error_code = Code::kInvalidRequest, .error_message = "The member id is empty."});
  }
  ConsumerHeartbeat heartbeat = HeartbeatOf(call);
  GroupBroker& groups = call.broker().groups();
  groups.Reconcile(std::move(heartbeat), [call = std::move(call)](ConsumerAnswer answer) mutable {
    call.Answer(ResponseOf(std::move(answer)));
  });
}

}  // namespace jangada::server::kafka
