// A caller as the metadata records it, and back. Pure.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/cluster/queue_set.h"
#include "server/security/caller.h"

namespace jangada::server {

inline Requester RequesterOf(const security::Caller& caller, bool enforces_acls) {
  return {.principal = caller.principal,
          .former_principal = caller.former_principal,
          .host = caller.host,
          .groups = caller.groups ? *caller.groups : std::vector<std::string>(),
          .is_super_user = caller.super_user,
          .was_authorized = enforces_acls};
}

inline security::Caller CallerOf(const Requester& requester) {
  return {.principal = requester.principal,
          .host = requester.host,
          .super_user = requester.is_super_user,
          .former_principal = requester.former_principal,
          .groups = std::make_shared<const std::vector<std::string>>(requester.groups)};
}

}  // namespace jangada::server
