// What the options oidc.* mean, and the checks that keep the names of different identity providers
// apart. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "server/config/config.h"

namespace jangada::server {

/// The value of a prefix that stands for the empty one.
inline constexpr char kNoPrefix[] = "none";

/// oidc.issuer, then oidc.more_issuers, with "" for kNoPrefix. Empty: the node trusts no provider.
std::vector<IssuerConfig> IssuersOf(const Config& config);

// For the loader.

/// The value of oidc.more_issuers, which is YAML.
Result<std::vector<IssuerConfig>> ReadIssuers(const std::string& text);
std::string IssuersToText(const std::vector<IssuerConfig>& issuers);

/// Also adds OAUTHBEARER to the SASL mechanisms.
void CheckOidc(Config& config, std::vector<std::string>& problems);

}  // namespace jangada::server
