// TokenNames: keeps the names that tokens give apart from those of local users and certificates.
// Each issuer's prefix is reserved for its tokens. Without a prefix the operator has said that
// tokens may name local users, but even then none names a super user, a node or the anonymous user.
// Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/config/issuer_config.h"
#include "server/security/oidc/grant.h"
#include "server/security/security_state.h"

namespace jangada::server::security::oidc {

class TokenNames {
 public:
  TokenNames(const std::vector<IssuerConfig>& issuers, std::vector<std::string> super_users);

  /// kPermissionDenied: the token would pass for somebody else.
  Status Check(const Grant& grant, const SecurityState& state) const;
  /// Whether the name, without "User:", is reserved for tokens.
  bool IsReserved(std::string_view name) const;
  /// Whether a token can have the group that the principal names.
  bool CanHaveGroup(std::string_view principal) const;
  /// Whether it is "User:oidc:*" or "Group:oidc:*", which people take for all of a provider's.
  bool LooksLikePattern(std::string_view principal) const;

 private:
  std::vector<std::string> prefixes_;
  std::vector<std::string> super_users_;
};

}  // namespace jangada::server::security::oidc
