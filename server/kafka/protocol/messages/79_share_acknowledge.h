// ShareAcknowledge, key 79: a member of a share group acknowledges records.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/share_fields.h"

namespace jangada::server::kafka {

struct ShareAcknowledgeResponse {
  struct Partition {
    int32_t index = 0;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    LeaderIdAndEpoch current_leader;
    static void Fields(auto& m, auto& v) {
      v(m.index), v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.current_leader);
    }
  };
  struct Topic {
    Uuid id;
    std::vector<Partition> partitions;
    static void Fields(auto& m, auto& v) { v(m.id), v(m.partitions); }
  };

  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  int32_t lock_timeout_ms = 0;
  std::vector<Topic> topics;
  std::vector<NodeEndpoint> node_endpoints;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    v(m.lock_timeout_ms, {.since = 2}), v(m.topics), v(m.node_endpoints);
  }
};

struct ShareAcknowledgeRequest {
  static constexpr int16_t kKey = 79;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = ShareAcknowledgeResponse;

  std::optional<std::string> group_id;
  std::optional<std::string> member_id;
  int32_t session_epoch = 0;
  bool is_renewal = false;
  std::vector<ShareTopic> topics;
  static void Fields(auto& m, auto& v) {
    v(m.group_id, {.nullable_since = 0}), v(m.member_id, {.nullable_since = 0});
    v(m.session_epoch), v(m.is_renewal, {.since = 2}), v(m.topics);
  }
};

}  // namespace jangada::server::kafka
