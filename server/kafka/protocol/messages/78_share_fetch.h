// ShareFetch, key 78: a member of a share group acknowledges records, and acquires further ones.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/share_fields.h"

namespace jangada::server::kafka {

struct ShareFetchResponse {
  struct Acquired {
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    int16_t delivery_count = 0;
    static void Fields(auto& m, auto& v) {
      v(m.first_offset), v(m.last_offset), v(m.delivery_count);
    }
  };
  struct Partition {
    int32_t index = 0;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    Code acknowledge_error_code = Code::kNone;
    std::optional<std::string> acknowledge_error_message;
    LeaderIdAndEpoch current_leader;
    Records records;
    std::vector<Acquired> acquired;
    static void Fields(auto& m, auto& v) {
      v(m.index), v(m.error_code), v(m.error_message, {.nullable_since = 0});
      v(m.acknowledge_error_code), v(m.acknowledge_error_message, {.nullable_since = 0});
      v(m.current_leader), v(m.records), v(m.acquired);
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
    v(m.lock_timeout_ms), v(m.topics), v(m.node_endpoints);
  }
};

struct ShareFetchRequest {
  static constexpr int16_t kKey = 78;
  static constexpr int16_t kFlexibleSince = 0;
  static constexpr int8_t kRecordLimit = 1;
  using Response = ShareFetchResponse;

  struct ForgottenTopic {
    Uuid id;
    std::vector<int32_t> partitions;
    static void Fields(auto& m, auto& v) { v(m.id), v(m.partitions); }
  };

  std::optional<std::string> group_id;
  std::optional<std::string> member_id;
  int32_t session_epoch = 0;
  int32_t max_wait_ms = 0;
  int32_t min_bytes = 0;
  int32_t max_bytes = 0;
  int32_t max_records = 0;
  int32_t batch_size = 0;
  int8_t acquire_mode = 0;
  bool is_renewal = false;
  std::vector<ShareTopic> topics;
  std::vector<ForgottenTopic> forgotten_topics;
  static void Fields(auto& m, auto& v) {
    v(m.group_id, {.nullable_since = 0}), v(m.member_id, {.nullable_since = 0});
    v(m.session_epoch), v(m.max_wait_ms), v(m.min_bytes), v(m.max_bytes), v(m.max_records);
    v(m.batch_size), v(m.acquire_mode, {.since = 2}), v(m.is_renewal, {.since = 2});
    v(m.topics), v(m.forgotten_topics);
  }
};

}  // namespace jangada::server::kafka
