// The calls Auth.WhoAmI and Auth.DescribeLogin (auth.proto), at any node. They block.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jangada/client.h"

namespace jangada::client {

struct IdentityView {
  std::string principal;
  std::string authenticated_by;
  std::string host;
  bool acls_enforced = false;
  std::vector<std::string> groups = {};
  int64_t expires_in_ms = 0;  // 0: it is no provider's token
};

struct LoginView {
  std::string issuer;
  std::string client_id;
  std::string scopes;
};

Result<IdentityView> WhoAmI(Client& client, int64_t timeout_ms);
/// For a client without credentials.
Result<LoginView> DescribeLogin(Client& client, int64_t timeout_ms);

}  // namespace jangada::client
