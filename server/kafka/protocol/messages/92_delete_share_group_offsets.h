// DeleteShareGroupOffsets, key 92: a share group forgets topics.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct DeleteShareGroupOffsetsResponse {
  struct Topic {
    std::string name;
    Uuid id;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    static void Fields(auto& m, auto& v) {
      v(m.name), v(m.id), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    }
  };

  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.topics);
  }
};

struct DeleteShareGroupOffsetsRequest {
  static constexpr int16_t kKey = 92;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = DeleteShareGroupOffsetsResponse;

  struct Topic {
    std::string name;
    static void Fields(auto& m, auto& v) { v(m.name); }
  };

  std::string group_id;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) { v(m.group_id), v(m.topics); }
};

}  // namespace jangada::server::kafka
