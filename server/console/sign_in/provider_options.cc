#include "server/console/sign_in/provider_options.h"

#include <utility>

#include "base/invalid.h"

namespace jangada::server::console {

Result<ProviderOptions> ReadProviderOptions(const Config::Oidc& oidc) {
  ProviderOptions options{.issuer = oidc.issuer,
                          .client = {.id = oidc.console_client_id},
                          .scopes = oidc.scopes,
                          .ca_file = oidc.ca_file,
                          .trusted = oidc.more_issuers};
  options.trusted.push_back(static_cast<const IssuerConfig&>(oidc));
  if ((" " + oidc.scopes + " ").find(" openid ") == std::string::npos) {
    options.scopes = oidc.scopes.empty() ? "openid" : "openid " + oidc.scopes;
  }
  if (!oidc.console_client_secret_file.empty()) {
    Result<std::string> secret = oauth::ReadSecretFile(oidc.console_client_secret_file);
    if (!secret.ok()) {
      return Invalid("oidc.console_client_secret_file: " + secret.error().message +
                     "; write the client's secret into a file that the node's user can read.");
    }
    options.client.secret = *std::move(secret);
  }
  if (!oidc.console_url.empty()) {
    Result<Site> site = Site::At(oidc.console_url);
    if (!site.ok()) return Invalid("oidc.console_url: " + site.error().message + ".");
    options.site = *std::move(site);
  }
  return options;
}

}  // namespace jangada::server::console
