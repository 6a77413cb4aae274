// jangada whoami
#include "base/printable.h"
#include "client/admin/auth.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/json.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

Status ShowIdentity(const Context& context) {
  TRY_ASSIGN(const IdentityView identity, WhoAmI(context.client, context.timeout_ms));
  const std::string& by = identity.authenticated_by;
  std::string text = Printable(identity.principal) + " from " + identity.host;
  if (by != "none") text += ", by " + by;
  if (by == "token")
    text += ", which expires in " + DurationText(identity.expires_in_ms / 1000 * 1000);
  if (!identity.acls_enforced) text += "; ACLs are not enforced";
  for (const std::string& group : identity.groups) text += "\n" + Printable(group);
  return Answer(context, json::Identity(identity), text);
}

}  // namespace

Command WhoAmIRow() {
  return {.name = "whoami",
          .about = "The principal, the groups and the host that ACLs see for this client",
          .examples = {{"Check the connection and the credentials", "jangada whoami"}},
          .json = R"({"principal": "string", "authenticated_by": "string", "host": "string",
 "acls_enforced": "boolean", "groups": ["string"], "expires_in_ms": "integer|null"})",
          .also = {"auth"},
          .run = ShowIdentity};
}

}  // namespace jangada::client
