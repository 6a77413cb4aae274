// ConsumerGroupHeartbeat, key 68: all that a member says in a group whose partitions the server
// assigns (KIP-848). What is null, or -1, has not changed since the member's last heartbeat.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct TopicIdIndexes {
  Uuid topic_id;
  std::vector<int32_t> partitions;
  static void Fields(auto& m, auto& v) { v(m.topic_id), v(m.partitions); }
};

struct ConsumerGroupHeartbeatResponse {
  struct Assignment {
    std::vector<TopicIdIndexes> topic_partitions;
    static void Fields(auto& m, auto& v) { v(m.topic_partitions); }
  };

  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::optional<std::string> member_id;
  int32_t member_epoch = 0;
  int32_t heartbeat_interval_ms = 0;
  std::optional<Assignment> assignment;  // all that the member may read; null: as before
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    v(m.member_id, {.nullable_since = 0}), v(m.member_epoch), v(m.heartbeat_interval_ms);
    v(m.assignment, {.nullable_since = 0});
  }
};

struct ConsumerGroupHeartbeatRequest {
  static constexpr int16_t kKey = 68;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = ConsumerGroupHeartbeatResponse;

  std::string group_id;
  std::string member_id;     // from version 1 on the client makes it
  int32_t member_epoch = 0;  // 0: joins; -1: leaves; -2: a static member leaves for a while
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::vector<std::string>> subscribed_topic_names;
  std::optional<std::string> subscribed_topic_regex;
  std::optional<std::string> server_assignor;
  std::optional<std::vector<TopicIdIndexes>> topic_partitions;  // those that it owns
  static void Fields(auto& m, auto& v) {
    v(m.group_id), v(m.member_id), v(m.member_epoch);
    v(m.instance_id, {.nullable_since = 0}), v(m.rack_id, {.nullable_since = 0});
    v(m.rebalance_timeout_ms), v(m.subscribed_topic_names, {.nullable_since = 0});
    v(m.subscribed_topic_regex, {.since = 1, .nullable_since = 1});
    v(m.server_assignor, {.nullable_since = 0}), v(m.topic_partitions, {.nullable_since = 0});
  }
};

}  // namespace jangada::server::kafka
