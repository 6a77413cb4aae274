// AddOffsetsToTxn, key 25: the group whose offsets a transaction is about to commit.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct AddOffsetsToTxnResponse {
  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.error_code); }
};

struct AddOffsetsToTxnRequest {
  static constexpr int16_t kKey = 25;
  static constexpr int16_t kFlexibleSince = 3;
  using Response = AddOffsetsToTxnResponse;

  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  std::string group_id;
  static void Fields(auto& m, auto& v) {
    v(m.transactional_id), v(m.producer_id), v(m.producer_epoch), v(m.group_id);
  }
};

}  // namespace jangada::server::kafka
