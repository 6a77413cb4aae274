#include "client/cli/settings/token_settings.h"

#include <filesystem>
#include <optional>
#include <utility>

#include "base/invalid.h"
#include "base/oauth.h"
#include "client/cli/login/session.h"
#include "client/cli/parser/values.h"
#include "client/cli/settings/environment.h"
#include "client/cli/settings/password.h"
#include "client/cli/settings/try_timeout.h"
#include "client/tokens/token_options.h"

namespace jangada::client {
namespace {

/// Plaintext proves nothing, and another cluster may have the port by now. If no node answers, the
/// command itself says so.
bool IsOtherClusterAtLoopback(const LoginSession& session, const Connection& connection) {
  constexpr int64_t kAskMs = 1'000;
  if (!session.cluster.trust.empty()) return false;
  const Result<LoginView> node = AskForProvider(connection.bootstrap, {}, kAskMs);
  if (node.ok()) return node->issuer != session.node_issuer;
  return node.error().code == ErrorCode::kUnsupportedVersion;
}

/// From a file, a pipe, or standard input.
Result<std::string> ReadClientSecret(const std::string& path) {
  std::error_code ignored;
  if (path != "-" && std::filesystem::is_regular_file(path, ignored)) {
    return oauth::ReadSecretFile(path);
  }
  TRY_ASSIGN(const std::string secret, ReadPasswordFile(path, "client secret"));
  return std::string(Trimmed(secret));
}

Status AddStoredSession(const Connection& connection, SecurityOptions* options) {
  const SessionStore store(FromEnvironment);
  if (!store.exists()) return {};
  const Result<ClusterBinding> cluster = BindingOf(connection.bootstrap, *options);
  if (!cluster.ok()) return {};  // nobody can have logged in with these settings
  TRY_ASSIGN(const std::optional<LoginSession> session, store.Find(*cluster));
  if (!session) return {};
  const std::string certificate = AbsolutePath(options->cert_file);
  if (!certificate.empty() && certificate != session->certificate) return {};
  if (IsOtherClusterAtLoopback(*session, connection)) return {};
  TRY_ASSIGN(const std::string secret, ReadSecretOfLogin(connection.security));
  options->token_callback = SessionTokens(store, *cluster, secret);
  return {};
}

}  // namespace

bool NamesIdentity(const SecuritySettings& settings) {
  return !settings.user.empty() || !settings.token_file.empty() ||
         !settings.oidc_client_secret_file.empty();
}

bool HasSecretOfLogin(const SecuritySettings& settings) {
  return !settings.oidc_client_secret_file.empty() && settings.oidc_client_id.empty();
}

Result<std::string> ReadSecretOfLogin(const SecuritySettings& settings) {
  if (!HasSecretOfLogin(settings)) return std::string();
  return ReadClientSecret(settings.oidc_client_secret_file);
}

Status AddNamedTokenSource(const SecuritySettings& settings, bool may_block,
                           SecurityOptions* options) {
  options->token_file = settings.token_file;
  const std::string& secret_file = settings.oidc_client_secret_file;
  if (secret_file.empty()) return {};
  if (settings.oidc_client_id.empty()) {
    return Invalid("--oidc-client-secret-file needs --oidc-client-id, or `jangada login` first");
  }
  if (secret_file == "-" && !may_block) return Invalid("the client secret is standard input");
  TRY_ASSIGN(const std::string secret, ReadClientSecret(secret_file));
  options->oidc = {.issuer = settings.oidc_issuer,
                   .token_url = settings.oidc_token_url,
                   .client_id = settings.oidc_client_id,
                   .client_secret = secret,
                   .client_secret_file = secret_file == "-" ? "" : secret_file,
                   .scope = settings.oidc_scope,
                   .audience = settings.oidc_audience,
                   .ca_file = settings.oidc_ca};
  return {};
}

Status AddTokenSource(const Connection& connection, int64_t timeout_ms, bool may_block,
                      SecurityOptions* options) {
  if (!NamesIdentity(connection.security)) return AddStoredSession(connection, options);
  if (HasSecretOfLogin(connection.security) &&
      (may_block || connection.security.oidc_client_secret_file != "-")) {
    TRY(AddStoredSession(connection, options));
    if (options->token_callback) return {};
  }
  const SecurityOptions tls = *options;
  TRY(AddNamedTokenSource(connection.security, may_block, options));
  ClientCredentials& oidc = options->oidc;
  if (oidc.client_id.empty() || !oidc.issuer.empty() || !oidc.token_url.empty()) return {};
  TRY_ASSIGN(const LoginView node, AskForProvider(connection.bootstrap, tls, timeout_ms));
  if (node.issuer.empty()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the node names no identity provider; set its option oidc.issuer, or give "
                 "--oidc-issuer"};
  }
  oidc.issuer = node.issuer;
  return {};
}

Result<LoginView> AskForProvider(const std::vector<std::string>& bootstrap, SecurityOptions tls,
                                 int64_t timeout_ms) {
  TRY_ASSIGN(tls.tls, TokensNeedTls(tls, bootstrap));
  TRY_ASSIGN(const auto client, Client::Make({.bootstrap = bootstrap,
                                              .try_timeout_ms = TryTimeoutMs(timeout_ms),
                                              .security = std::move(tls)}));
  return DescribeLogin(*client, timeout_ms);
}

std::string AbsolutePath(const std::string& path) {
  std::error_code ignored;
  return path.empty() ? "" : std::filesystem::absolute(path, ignored).lexically_normal().string();
}

}  // namespace jangada::client
