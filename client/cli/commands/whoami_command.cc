// jangada whoami
#include "client/admin/auth.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/json.h"

namespace jangada::client {
namespace {

Status ShowIdentity(const Context& context) {
  TRY_ASSIGN(const IdentityView identity, WhoAmI(context.client, context.timeout_ms));
  const std::string& by = identity.authenticated_by;
  return Answer(context, json::Identity(identity),
                identity.principal + " from " + identity.host + (by == "none" ? "" : ", by " + by) +
                    (identity.acls_enforced ? "" : "; ACLs are not enforced"));
}

}  // namespace

Command WhoAmIRow() {
  return {.name = "whoami",
          .about = "The principal and the host that ACLs see for this client",
          .examples = {{"Check the connection and the credentials", "jangada whoami"}},
          .json = R"({"principal": "string", "authenticated_by": "string", "host": "string",
 "acls_enforced": "boolean"})",
          .also = {"login", "auth"},
          .run = ShowIdentity};
}

}  // namespace jangada::client
