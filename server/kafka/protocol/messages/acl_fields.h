// What the three requests about ACLs share: an ACL and a filter, with the numbers of the protocol.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

/// The only pattern type of version 0.
inline constexpr int8_t kLiteralPattern = 3;

/// `Text` is optional in a filter, where null matches everything.
template <class Text>
struct AclFields {
  int8_t resource_type = 0;
  Text resource_name;
  int8_t pattern_type = kLiteralPattern;
  Text principal;
  Text host;
  int8_t operation = 0;
  int8_t permission = 0;
  static void Fields(auto& m, auto& v) {
    v(m.resource_type), v(m.resource_name, {.nullable_since = 0});
    v(m.pattern_type, {.since = 1});
    v(m.principal, {.nullable_since = 0}), v(m.host, {.nullable_since = 0});
    v(m.operation), v(m.permission);
  }
};

using WireAcl = AclFields<std::string>;
using WireAclFilter = AclFields<std::optional<std::string>>;

}  // namespace jangada::server::kafka
