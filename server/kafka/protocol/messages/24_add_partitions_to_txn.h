// AddPartitionsToTxn, key 24: the partitions that a transaction is about to write. Versions 4 and
// later are for Kafka's brokers among themselves, and are not spoken.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct AddPartitionsToTxnResponse {
  using Topic = TopicErrors;

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.topics); }
};

struct AddPartitionsToTxnRequest {
  static constexpr int16_t kKey = 24;
  static constexpr int16_t kFlexibleSince = 3;
  using Response = AddPartitionsToTxnResponse;

  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  std::vector<TopicIndexes> topics;
  static void Fields(auto& m, auto& v) {
    v(m.transactional_id), v(m.producer_id), v(m.producer_epoch), v(m.topics);
  }
};

}  // namespace jangada::server::kafka
