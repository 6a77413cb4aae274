// ListTransactions, key 66: the transactional ids that a node coordinates.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct ListTransactionsResponse {
  struct Transaction {
    std::string transactional_id;
    int64_t producer_id = -1;
    std::string state;
    static void Fields(auto& m, auto& v) { v(m.transactional_id), v(m.producer_id), v(m.state); }
  };

  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::vector<std::string> unknown_state_filters;
  std::vector<Transaction> transactions;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.unknown_state_filters), v(m.transactions);
  }
};

struct ListTransactionsRequest {
  static constexpr int16_t kKey = 66;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = ListTransactionsResponse;

  // An empty filter, or a duration below 0, passes all.
  std::vector<std::string> state_filters;
  std::vector<int64_t> producer_id_filters;
  int64_t duration_filter_ms = -1;
  std::optional<std::string> transactional_id_pattern = {};
  static void Fields(auto& m, auto& v) {
    v(m.state_filters), v(m.producer_id_filters), v(m.duration_filter_ms, {.since = 1});
    v(m.transactional_id_pattern, {.since = 2, .nullable_since = 2});
  }
};

}  // namespace jangada::server::kafka
