// DescribeShareGroupOffsets, key 90: where share groups stand in their partitions.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

/// Jangada's own tagged field, by which a mirror asks for the number of dead records. Kafka numbers
/// its tags from 0, and ignores those that it does not know.
inline constexpr uint64_t kDeadRecordsTag = 19'001;

struct DescribeShareGroupOffsetsResponse {
  struct Partition {
    int32_t index = 0;
    int64_t start_offset = -1;
    int32_t leader_epoch = 0;
    int64_t lag = -1;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    std::optional<int64_t> dead = {};  // that can be redriven; only if the request counts them
    static void Fields(auto& m, auto& v) {
      v(m.index), v(m.start_offset), v(m.leader_epoch), v(m.lag, {.since = 1}), v(m.error_code);
      v(m.error_message, {.nullable_since = 0});
      v.Tagged(kDeadRecordsTag, m.dead);
    }
  };
  struct Topic {
    std::string name;
    Uuid id;
    std::vector<Partition> partitions;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.id), v(m.partitions); }
  };
  struct Group {
    std::string group_id;
    std::vector<Topic> topics;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    static void Fields(auto& m, auto& v) {
      v(m.group_id), v(m.topics), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Group> groups;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.groups); }
};

struct DescribeShareGroupOffsetsRequest {
  static constexpr int16_t kKey = 90;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = DescribeShareGroupOffsetsResponse;

  struct Group {
    std::string group_id;
    std::optional<std::vector<TopicIndexes>> topics;  // nullopt: all
    static void Fields(auto& m, auto& v) { v(m.group_id), v(m.topics, {.nullable_since = 0}); }
  };

  std::vector<Group> groups;
  std::optional<bool> counts_dead = {};
  static void Fields(auto& m, auto& v) { v(m.groups), v.Tagged(kDeadRecordsTag, m.counts_dead); }
};

}  // namespace jangada::server::kafka
