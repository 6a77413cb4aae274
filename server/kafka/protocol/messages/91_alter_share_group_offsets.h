// AlterShareGroupOffsets, key 91: where a share group begins again.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct AlterShareGroupOffsetsResponse {
  struct Partition {
    int32_t index = 0;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    static void Fields(auto& m, auto& v) {
      v(m.index), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    }
  };
  struct Topic {
    std::string name;
    Uuid id;
    std::vector<Partition> partitions;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.id), v(m.partitions); }
  };

  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.topics);
  }
};

struct AlterShareGroupOffsetsRequest {
  static constexpr int16_t kKey = 91;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = AlterShareGroupOffsetsResponse;

  struct Partition {
    int32_t index = 0;
    int64_t start_offset = 0;
    static void Fields(auto& m, auto& v) { v(m.index), v(m.start_offset); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
  };

  std::string group_id;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) { v(m.group_id), v(m.topics); }
};

}  // namespace jangada::server::kafka
