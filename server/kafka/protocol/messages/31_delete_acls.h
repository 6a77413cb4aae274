// DeleteAcls, key 31: deletes the ACLs that match filters, and lists them for each filter.
#pragma once

#include "server/kafka/protocol/messages/acl_fields.h"

namespace jangada::server::kafka {

struct DeleteAclsResponse {
  struct Match {
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    WireAcl acl;
    static void Fields(auto& m, auto& v) {
      v(m.error_code), v(m.error_message, {.nullable_since = 0}), WireAcl::Fields(m.acl, v);
    }
  };
  struct Result {
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    std::vector<Match> matches;
    static void Fields(auto& m, auto& v) {
      v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.matches);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Result> results;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.results); }
};

struct DeleteAclsRequest {
  static constexpr int16_t kKey = 31;
  static constexpr int16_t kFlexibleSince = 2;
  using Response = DeleteAclsResponse;

  std::vector<WireAclFilter> filters;
  static void Fields(auto& m, auto& v) { v(m.filters); }
};

}  // namespace jangada::server::kafka
