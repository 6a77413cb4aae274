// SaslHandshake, key 17: a client chooses its SASL mechanism.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct SaslHandshakeResponse {
  Code error_code = Code::kNone;
  std::vector<std::string> mechanisms;
  static void Fields(auto& m, auto& v) { v(m.error_code), v(m.mechanisms); }
};

struct SaslHandshakeRequest {
  static constexpr int16_t kKey = 17;
  static constexpr int16_t kFlexibleSince = kNoVersion;
  using Response = SaslHandshakeResponse;

  std::string mechanism;
  static void Fields(auto& m, auto& v) { v(m.mechanism); }
};

}  // namespace jangada::server::kafka
