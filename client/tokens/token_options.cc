#include "client/tokens/token_options.h"

#include <algorithm>
#include <array>

#include "base/host_port.h"
#include "base/http_client.h"
#include "base/invalid.h"
#include "base/loopback.h"
#include "client/rpc/tls_settings.h"

namespace jangada::client {
namespace {

bool HasClientCredentials(const SecurityOptions& options) {
  return options.oidc != ClientCredentials();
}

Status CheckClientCredentials(const ClientCredentials& oidc) {
  if (oidc.client_id.empty() || (oidc.client_secret.empty() && oidc.client_secret_file.empty())) {
    return Invalid("client credentials need a client id and a secret; give both");
  }
  if (oidc.issuer.empty() && oidc.token_url.empty()) {
    return Invalid("client credentials need the provider's issuer or its token URL; give one");
  }
  return http::CheckUrl(oidc.token_url.empty() ? oidc.issuer : oidc.token_url);
}

}  // namespace

bool HasTokenSource(const SecurityOptions& options) {
  return HasClientCredentials(options) || !options.token_file.empty() || options.token_callback;
}

Status CheckTokenOptions(const SecurityOptions& options) {
  const std::array given = {!options.user.empty(), HasClientCredentials(options),
                            !options.token_file.empty(), options.token_callback != nullptr};
  if (std::ranges::count(given, true) > 1) {
    return Invalid(
        "give only one of a user, client credentials, a token file and a token callback");
  }
  return HasClientCredentials(options) ? CheckClientCredentials(options.oidc) : Status();
}

bool IsLoopbackAddress(const std::string& address) {
  const Result<HostPort> parsed = ParseHostPort(address);
  return parsed.ok() && IsLoopbackHost(parsed->host);
}

Result<bool> TokensNeedTls(const SecurityOptions& options,
                           const std::vector<std::string>& bootstrap) {
  if (UsesTls(options)) return true;
  const auto remote = std::ranges::find_if_not(bootstrap, IsLoopbackAddress);
  if (remote == bootstrap.end()) return false;
  if (options.tls.has_value()) return Invalid(PlaintextRefusal(*remote));
  return true;
}

std::string PlaintextRefusal(const std::string& address) {
  return "a token is sent only over TLS or to loopback, and " + address +
         " is not a loopback address; turn TLS on";
}

}  // namespace jangada::client
