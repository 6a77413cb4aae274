// TxnOffsetCommit, key 28: offsets of a group that take effect if a transaction commits.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct TxnOffsetCommitResponse {
  struct Topic {
    using Partition = TopicErrors::Partition;
    std::string name;
    std::vector<Partition> partitions;
    Uuid id = {};
    static void Fields(auto& m, auto& v) {
      v(m.name, {.until = 5}), v(m.id, {.since = 6}), v(m.partitions);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.topics); }
};

struct TxnOffsetCommitRequest {
  static constexpr int16_t kKey = 28;
  static constexpr int16_t kFlexibleSince = 3;
  static constexpr int16_t kTopicIdsSince = 6;
  using Response = TxnOffsetCommitResponse;

  struct Partition {
    int32_t index = 0;
    int64_t committed_offset = 0;
    int32_t committed_leader_epoch = -1;
    std::optional<std::string> committed_metadata;
    static void Fields(auto& m, auto& v) {
      v(m.index), v(m.committed_offset);
      v(m.committed_leader_epoch, {.since = 2});
      v(m.committed_metadata, {.nullable_since = 0});
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    Uuid id = {};
    static void Fields(auto& m, auto& v) {
      v(m.name, {.until = 5}), v(m.id, {.since = 6}), v(m.partitions);
    }
  };

  std::string transactional_id;
  std::string group_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t generation_id = -1;  // -1 and no member: the producer does not say whose work it was
  std::string member_id;
  std::optional<std::string> group_instance_id;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) {
    v(m.transactional_id), v(m.group_id), v(m.producer_id), v(m.producer_epoch);
    v(m.generation_id, {.since = 3}), v(m.member_id, {.since = 3});
    v(m.group_instance_id, {.since = 3, .nullable_since = 3});
    v(m.topics);
  }
};

}  // namespace jangada::server::kafka
