// DescribeAcls, key 29: the ACLs that match a filter, by resource.
#pragma once

#include "server/kafka/protocol/messages/acl_fields.h"

namespace jangada::server::kafka {

struct DescribeAclsResponse {
  struct Entry {
    std::string principal;
    std::string host;
    int8_t operation = 0;
    int8_t permission = 0;
    static void Fields(auto& m, auto& v) {
      v(m.principal), v(m.host), v(m.operation), v(m.permission);
    }
  };
  struct Resource {
    int8_t type = 0;
    std::string name;
    int8_t pattern_type = kLiteralPattern;
    std::vector<Entry> acls;
    static void Fields(auto& m, auto& v) {
      v(m.type), v(m.name), v(m.pattern_type, {.since = 1}), v(m.acls);
    }
  };
  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::vector<Resource> resources;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    v(m.resources);
  }
};

struct DescribeAclsRequest {
  static constexpr int16_t kKey = 29;
  static constexpr int16_t kFlexibleSince = 2;
  using Response = DescribeAclsResponse;

  WireAclFilter filter;
  static void Fields(auto& m, auto& v) { WireAclFilter::Fields(m.filter, v); }
};

}  // namespace jangada::server::kafka
