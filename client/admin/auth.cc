#include "client/admin/auth.h"

#include "client/routing/ask.h"
#include "jangada/v1/auth.pb.h"

namespace jangada::client {

Result<IdentityView> WhoAmI(Client& client, int64_t timeout_ms) {
  TRY_ASSIGN(const auto answer, Ask<v1::WhoAmIResponse>(client.core(), CallKind::kQuick, timeout_ms,
                                                        v1::WhoAmIRequest()));
  return IdentityView{answer.principal(),
                      answer.authenticated_by(),
                      answer.host(),
                      answer.acls_enforced(),
                      {answer.groups().begin(), answer.groups().end()},
                      answer.expires_in_ms()};
}

Result<LoginView> DescribeLogin(Client& client, int64_t timeout_ms) {
  TRY_ASSIGN(const auto answer,
             Ask<v1::DescribeLoginResponse>(client.core(), CallKind::kBeforeLogin, timeout_ms,
                                            v1::DescribeLoginRequest()));
  return LoginView{answer.issuer(), answer.client_id(), answer.scopes()};
}

}  // namespace jangada::client
