#include "server/security/oidc/token_names.h"

#include <algorithm>
#include <utility>

namespace jangada::server::security::oidc {

TokenNames::TokenNames(const std::vector<IssuerConfig>& issuers,
                       std::vector<std::string> super_users)
    : super_users_(std::move(super_users)) {
  for (const IssuerConfig& issuer : issuers) prefixes_.push_back(issuer.prefix);
}

Status TokenNames::Check(const Grant& grant, const SecurityState& state) const {
  const std::string_view name = std::string_view(grant.principal).substr(kUserType.size());
  if (name != grant.name) {  // it has a prefix
    if (state.FindUser(name) == nullptr) return {};
    return Grant::Refusal("a local user is named " + std::string(name) +
                          " too; delete it, or change oidc.prefix");
  }
  if (std::ranges::count(super_users_, grant.principal) > 0) {
    return Grant::Refusal(
        "without a prefix no token may name a super user; list a group of the "
        "token in security.super_users instead");
  }
  // Every certificate's subject has an equals sign.
  if (name.find('=') != std::string_view::npos || grant.principal == kAnonymous ||
      name == kWildcard) {
    return Grant::Refusal(
        "without a prefix no token may name a certificate's subject, ANONYMOUS or *");
  }
  return {};
}

bool TokenNames::IsReserved(std::string_view name) const {
  return std::ranges::any_of(prefixes_, [name](const std::string& prefix) {
    return !prefix.empty() && name.starts_with(prefix);
  });
}

bool TokenNames::CanHaveGroup(std::string_view principal) const {
  if (!principal.starts_with(kGroupType)) return false;
  principal.remove_prefix(kGroupType.size());
  return std::ranges::any_of(prefixes_, [principal](const std::string& prefix) {
    return principal.size() > prefix.size() && principal.starts_with(prefix);
  });
}

bool TokenNames::LooksLikePattern(std::string_view principal) const {
  return principal != kEveryUser &&
         std::ranges::any_of(prefixes_, [principal](const std::string& prefix) {
           return principal.substr(principal.find(':') + 1) == prefix + "*";
         });
}

}  // namespace jangada::server::security::oidc
