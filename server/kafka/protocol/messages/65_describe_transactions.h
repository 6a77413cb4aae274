// DescribeTransactions, key 65: what their coordinator knows of transactional ids.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct DescribeTransactionsResponse {
  struct Transaction {
    Code error_code = Code::kNone;
    std::string transactional_id;
    std::string state;
    int32_t timeout_ms = 0;
    int64_t start_ms = -1;  // -1: none is open
    int64_t producer_id = -1;
    int16_t producer_epoch = -1;
    std::vector<TopicIndexes> topics;
    static void Fields(auto& m, auto& v) {
      v(m.error_code), v(m.transactional_id), v(m.state), v(m.timeout_ms), v(m.start_ms);
      v(m.producer_id), v(m.producer_epoch), v(m.topics);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Transaction> transactions;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.transactions); }
};

struct DescribeTransactionsRequest {
  static constexpr int16_t kKey = 65;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = DescribeTransactionsResponse;

  std::vector<std::string> transactional_ids;
  static void Fields(auto& m, auto& v) { v(m.transactional_ids); }
};

}  // namespace jangada::server::kafka
