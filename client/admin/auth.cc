#include "client/admin/auth.h"

#include "client/routing/grpc_any_node.h"
#include "jangada/v1/auth.grpc.pb.h"

namespace jangada::client {

Result<IdentityView> WhoAmI(Client& client, int64_t timeout_ms) {
  TRY_ASSIGN(const auto answer, CallAnyNode(client, timeout_ms, CallKind::kRead,
                                            &v1::Auth::Stub::WhoAmI, v1::WhoAmIRequest()));
  return IdentityView{answer.principal(), answer.authenticated_by(), answer.host(),
                      answer.acls_enforced()};
}

}  // namespace jangada::client
