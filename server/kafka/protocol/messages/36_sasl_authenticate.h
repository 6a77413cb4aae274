// SaslAuthenticate, key 36: one step of a SASL exchange.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct SaslAuthenticateResponse {
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  Bytes auth_bytes;
  int64_t session_lifetime_ms = 0;  // 0: the session does not expire
  static void Fields(auto& m, auto& v) {
    v(m.error_code), v(m.error_message, {.nullable_since = 0});
    v(m.auth_bytes), v(m.session_lifetime_ms, {.since = 1});
  }
};

struct SaslAuthenticateRequest {
  static constexpr int16_t kKey = 36;
  static constexpr int16_t kFlexibleSince = 2;
  using Response = SaslAuthenticateResponse;

  Bytes auth_bytes;
  static void Fields(auto& m, auto& v) { v(m.auth_bytes); }
};

}  // namespace jangada::server::kafka
