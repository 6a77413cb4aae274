// CreateAcls, key 30: new ACLs, answered in their order.
#pragma once

#include "server/kafka/protocol/messages/acl_fields.h"

namespace jangada::server::kafka {

struct CreateAclsResponse {
  struct Result {
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    static void Fields(auto& m, auto& v) {
      v(m.error_code), v(m.error_message, {.nullable_since = 0});
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Result> results;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.results); }
};

struct CreateAclsRequest {
  static constexpr int16_t kKey = 30;
  static constexpr int16_t kFlexibleSince = 2;
  using Response = CreateAclsResponse;

  std::vector<WireAcl> creations;
  static void Fields(auto& m, auto& v) { v(m.creations); }
};

}  // namespace jangada::server::kafka
