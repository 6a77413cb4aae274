// ShareGroupHeartbeat, key 76: the first request of a member of a share group (KIP-932).
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct ShareGroupHeartbeatResponse {
  struct Topic {
    Uuid id;
    std::vector<int32_t> partitions;
    static void Fields(auto& m, auto& v) { v(m.id), v(m.partitions); }
  };
  struct Assignment {
    std::vector<Topic> topics;
    static void Fields(auto& m, auto& v) { v(m.topics); }
  };

  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::optional<std::string> member_id;
  int32_t member_epoch = 0;
  int32_t heartbeat_interval_ms = 0;
  std::optional<Assignment> assignment;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    v(m.member_id, {.nullable_since = 0}), v(m.member_epoch), v(m.heartbeat_interval_ms);
    v(m.assignment, {.nullable_since = 0});
  }
};

struct ShareGroupHeartbeatRequest {
  static constexpr int16_t kKey = 76;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = ShareGroupHeartbeatResponse;

  std::string group_id;
  std::string member_id;
  int32_t member_epoch = 0;
  std::optional<std::string> rack_id;
  std::optional<std::vector<std::string>> subscribed_topics;
  static void Fields(auto& m, auto& v) {
    v(m.group_id), v(m.member_id), v(m.member_epoch), v(m.rack_id, {.nullable_since = 0});
    v(m.subscribed_topics, {.nullable_since = 0});
  }
};

}  // namespace jangada::server::kafka
