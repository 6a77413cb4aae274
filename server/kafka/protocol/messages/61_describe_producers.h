// DescribeProducers, key 61: the producers that partitions remember, and their open transactions.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct DescribeProducersResponse {
  struct Producer {
    int64_t producer_id = -1;
    int32_t producer_epoch = -1;
    int32_t last_sequence = -1;
    int64_t last_timestamp_ms = -1;
    int32_t coordinator_epoch = -1;
    int64_t transaction_first_offset = -1;  // -1: none is open
    static void Fields(auto& m, auto& v) {
      v(m.producer_id), v(m.producer_epoch), v(m.last_sequence), v(m.last_timestamp_ms);
      v(m.coordinator_epoch), v(m.transaction_first_offset);
    }
  };
  struct Partition {
    int32_t index = 0;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    std::vector<Producer> producers;
    static void Fields(auto& m, auto& v) {
      v(m.index), v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.producers);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.topics); }
};

struct DescribeProducersRequest {
  static constexpr int16_t kKey = 61;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = DescribeProducersResponse;

  std::vector<TopicIndexes> topics;
  static void Fields(auto& m, auto& v) { v(m.topics); }
};

}  // namespace jangada::server::kafka
