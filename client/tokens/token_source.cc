#include "client/tokens/token_source.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include "base/invalid.h"
#include "base/oauth.h"
#include "base/printable.h"
#include "base/x509.h"
#include "base/x509_lifetime.h"
#include "client/tokens/token_lifetime.h"

namespace jangada::client {
namespace {

Result<std::string> ReadTokenFile(const std::string& path) {
  if (access(path.c_str(), R_OK) != 0) {
    // Without the path, which may be the token itself, given by mistake.
    return Invalid("the token file cannot be read (" + std::generic_category().message(errno) +
                   "); name a file that holds the token");
  }
  TRY_ASSIGN(std::string token, oauth::ReadSecretFile(path));
  if (oauth::IsBearerToken(token)) return token;
  return Invalid("'" + Printable(path) +
                 "' must hold a token of at most 64 KiB and nothing else: no quotes, no 'Bearer'");
}

Result<AccessToken> TokenOfCallback(const std::function<Result<AccessToken>()>& callback,
                                    int64_t wall_now_ms) {
  try {
    TRY_ASSIGN(AccessToken token, callback());
    if (!oauth::IsBearerToken(token.text)) {
      return Invalid("the token callback must return a token of at most 64 KiB and nothing else");
    }
    if (token.lifetime_ms <= 0) token.lifetime_ms = LifetimeLeftMs(token.text, wall_now_ms);
    return token;
  } catch (...) {  // Its text might quote a secret.
    return Error{ErrorCode::kUnavailable, "the token callback has thrown an exception"};
  }
}

/// The grant of RFC 6749, section 4.4.
class ClientCredentialsGrant {
 public:
  explicit ClientCredentialsGrant(ClientCredentials oidc) : oidc_(std::move(oidc)) {}

  Result<AccessToken> operator()(int64_t wall_now_ms, const std::atomic<bool>& stop) {
    TRY(ReadSecret());
    const http::Settings settings{.ca_file = oidc_.ca_file, .stop = &stop};
    TRY_ASSIGN(const std::string url, TokenUrl(settings));
    http::Form grant = {{"grant_type", "client_credentials"}};
    if (!oidc_.scope.empty()) grant.emplace_back("scope", oidc_.scope);
    if (!oidc_.audience.empty()) grant.emplace_back("audience", oidc_.audience);
    const auto answer =
        oauth::RequestToken(url, {oidc_.client_id, oidc_.client_secret}, grant, settings);
    if (!answer.ok()) {
      discovered_url_.clear();  // the endpoint may have moved
      return answer.error();
    }
    if (answer->access_token.empty()) return Refusal(*answer);
    const int64_t lifetime_ms = answer->lifetime_ms > 0
                                    ? answer->lifetime_ms
                                    : LifetimeOfFreshMs(answer->access_token, wall_now_ms);
    return AccessToken{.text = answer->access_token, .lifetime_ms = lifetime_ms};
  }

 private:
  Status ReadSecret() {
    if (oidc_.client_secret_file.empty()) return {};
    const Result<std::string> secret = oauth::ReadSecretFile(oidc_.client_secret_file);
    if (secret.ok()) oidc_.client_secret = *secret;
    if (!oidc_.client_secret.empty()) return {};
    // The name is left out, since it may be the secret itself.
    return Invalid("client_secret_file must name a readable file with one line");
  }

  Result<std::string> TokenUrl(const http::Settings& settings) {
    if (!oidc_.token_url.empty()) return oidc_.token_url;
    if (!discovered_url_.empty()) return discovered_url_;
    TRY_ASSIGN(const oauth::Endpoints endpoints, oauth::Discover(oidc_.issuer, settings));
    if (endpoints.token.empty()) {
      return Invalid(Printable(oidc_.issuer) + " names no token endpoint; give the token URL");
    }
    return discovered_url_ = endpoints.token;
  }

  Error Refusal(const oauth::TokenAnswer& answer) const {
    const bool quotes_secret = answer.refusal.find(oidc_.client_secret) != std::string::npos;
    return {answer.error == "temporarily_unavailable" ? ErrorCode::kUnavailable
                                                      : ErrorCode::kPermissionDenied,
            (quotes_secret ? "the identity provider refuses" : answer.refusal) +
                "; check the client's id, secret and scope"};
  }

  ClientCredentials oidc_;
  std::string discovered_url_;
};

}  // namespace

TokenSource TokenSourceOf(const SecurityOptions& options) {
  if (options.token_callback) {
    return [callback = options.token_callback](int64_t wall_now_ms, const std::atomic<bool>&) {
      return TokenOfCallback(callback, wall_now_ms);
    };
  }
  if (options.token_file.empty()) return ClientCredentialsGrant(options.oidc);
  return [path = options.token_file](int64_t wall_now_ms,
                                     const std::atomic<bool>&) -> Result<AccessToken> {
    TRY_ASSIGN(const std::string token, ReadTokenFile(path));
    return AccessToken{.text = token, .lifetime_ms = LifetimeLeftMs(token, wall_now_ms)};
  };
}

Status CheckTokenFiles(const SecurityOptions& options) {
  if (!options.token_file.empty()) TRY(ReadTokenFile(options.token_file));
  if (!options.oidc.client_id.empty()) x509::KeepOpenSslAtExit();
  if (options.oidc.ca_file.empty()) return {};
  TRY_ASSIGN(const std::string bytes, x509::ReadFile(options.oidc.ca_file));
  TRY(x509::ParseCertificates(bytes, options.oidc.ca_file));
  return {};
}

}  // namespace jangada::client
