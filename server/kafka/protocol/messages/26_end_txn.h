// EndTxn, key 26: a producer commits or aborts its transaction.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct EndTxnResponse {
  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  // Of the next transaction.
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code);
    v(m.producer_id, {.since = 5}), v(m.producer_epoch, {.since = 5});
  }
};

struct EndTxnRequest {
  static constexpr int16_t kKey = 26;
  static constexpr int16_t kFlexibleSince = 3;
  using Response = EndTxnResponse;

  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  bool commit = false;
  static void Fields(auto& m, auto& v) {
    v(m.transactional_id), v(m.producer_id), v(m.producer_epoch), v(m.commit);
  }
};

}  // namespace jangada::server::kafka
