// The console as a client of the identity provider. This is not part of Config, whose values
// clients can ask for, because it holds a secret.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/oauth.h"
#include "base/result.h"
#include "server/config/config.h"
#include "server/console/sign_in/site.h"

namespace jangada::server::console {

struct ProviderOptions {
  std::string issuer;
  oauth::Client client;
  std::string scopes;  // "openid" is among them
  std::string ca_file;
  std::optional<Site> site = {};           // nullopt: each request tells
  std::vector<IssuerConfig> trusted = {};  // all issuers whose tokens the node accepts
};

/// Reads the secret's file. kInvalidArgument names the option that is wrong.
Result<ProviderOptions> ReadProviderOptions(const Config::Oidc& oidc);

}  // namespace jangada::server::console
