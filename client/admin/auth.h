// The call Auth.WhoAmI (auth.proto), at any node. Blocks.
#pragma once

#include <cstdint>
#include <string>

#include "jangada/client.h"

namespace jangada::client {

struct IdentityView {
  std::string principal;
  std::string authenticated_by;
  std::string host;
  bool acls_enforced = false;
};

Result<IdentityView> WhoAmI(Client& client, int64_t timeout_ms);

}  // namespace jangada::client
