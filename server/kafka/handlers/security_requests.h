// What the requests about ACLs and users share: their values and errors in the protocol's form. Any
// thread.
#pragma once

#include "server/kafka/handler_context.h"
#include "server/kafka/protocol/messages/acl_fields.h"
#include "server/security/security.h"
#include "server/security/security_admin.h"

namespace jangada::server::kafka {

inline constexpr char kAclsDisabled[] =
    "this node does not enforce ACLs; set `security.acls: true` in its configuration";

inline bool EnforcesAcls(const HandlerContext& shared) {
  return shared.options.security != nullptr && shared.options.security->enforces_acls();
}

/// `To`: security::Acl or security::AclFilter, still to be checked.
template <class To, class Text>
To FromWire(const AclFields<Text>& from) {
  return {.resource_type = static_cast<security::ResourceType>(from.resource_type),
          .pattern_type = static_cast<security::PatternType>(from.pattern_type),
          .resource_name = from.resource_name,
          .principal = from.principal,
          .host = from.host,
          .operation = static_cast<security::Operation>(from.operation),
          .permission = static_cast<security::Permission>(from.permission)};
}

inline WireAcl ToWire(const security::Acl& acl) {
  return {.resource_type = static_cast<int8_t>(acl.resource_type),
          .resource_name = acl.resource_name,
          .pattern_type = static_cast<int8_t>(acl.pattern_type),
          .principal = acl.principal,
          .host = acl.host,
          .operation = static_cast<int8_t>(acl.operation),
          .permission = static_cast<int8_t>(acl.permission)};
}

/// An `Answer` that says nothing but `error`.
template <class Answer>
Answer Failure(const Error& error) {
  return {.error_code = AdminCodeOf(error.code), .error_message = error.message};
}

}  // namespace jangada::server::kafka
