// jangada login | logout
#include <iostream>
#include <string>
#include <vector>

#include "base/printable.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/login/device_flow.h"
#include "client/cli/login/session.h"
#include "client/cli/output/json.h"
#include "client/cli/output/json_values.h"
#include "client/cli/settings/environment.h"
#include "client/cli/settings/token_settings.h"
#include "client/cli/settings/try_timeout.h"
#include "client/tokens/token_lifetime.h"

namespace jangada::client {
namespace {

std::string GivenOr(const std::string& given, const std::string& otherwise) {
  return given.empty() ? otherwise : given;
}

Result<DeviceLogin> PlanLogin(const Context& context, const LoginView& node) {
  const SecuritySettings& given = context.connection.security;
  const std::string issuer = GivenOr(given.oidc_issuer, node.issuer);
  if (issuer.empty()) {
    return Error{
        ErrorCode::kFailedPrecondition,
        "the node names no identity provider; give --oidc-issuer, or --user for a password"};
  }
  // A client that is named with its secret is a service's, and not the one through which people log
  // in.
  const bool is_of_service = !given.oidc_client_secret_file.empty();
  const std::string client_id = GivenOr(is_of_service ? "" : given.oidc_client_id, node.client_id);
  if (client_id.empty()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the node names no client for the command line; set its option "
                 "oidc.cli_client_id, or give --oidc-client-id"};
  }
  const http::Settings settings{.ca_file = AbsolutePath(given.oidc_ca),
                                .timeout_ms = context.timeout_ms};
  TRY_ASSIGN(const oauth::Endpoints endpoints, oauth::Discover(issuer, settings));
  if (endpoints.device_authorization.empty() || endpoints.token.empty()) {
    return Error{ErrorCode::kFailedPrecondition,
                 issuer +
                     " does not offer the device flow; turn it on there, or get a token in "
                     "another way and give --token-file"};
  }
  TRY_ASSIGN(const std::string secret, ReadSecretOfLogin(given));
  return DeviceLogin{.endpoints = endpoints,
                     .client = {client_id, secret},
                     .scope = GivenOr(given.oidc_scope, GivenOr(node.scopes, "openid")),
                     .audience = given.oidc_audience,
                     .settings = settings};
}

Result<IdentityView> IdentityOfToken(const Context& context, const LoginSession& session) {
  SecurityOptions security = context.security;
  security.token_callback = [token = AccessToken{session.token, session.lifetime_ms}] {
    return Result(token);
  };
  TRY_ASSIGN(const auto client, Client::Make({.bootstrap = context.connection.bootstrap,
                                              .try_timeout_ms = TryTimeoutMs(context.timeout_ms),
                                              .security = security}));
  return WhoAmI(*client, context.timeout_ms);
}

/// Some providers address their access tokens to their own APIs, and leave the ID token to others.
Result<IdentityView> AdoptAcceptedToken(const Context& context, const oauth::TokenAnswer& answer,
                                        LoginSession* session) {
  TRY(AdoptTokens(answer, TokenKind::kAccess, session));
  Result<IdentityView> first = IdentityOfToken(context, *session);
  const bool is_refused = !first.ok() && first.error().code == ErrorCode::kPermissionDenied;
  if (!is_refused || HaveSameIssuerAndAudience(session->token, answer.id_token) ||
      !AdoptTokens(answer, TokenKind::kId, session).ok()) {
    return first;
  }
  Result<IdentityView> second = IdentityOfToken(context, *session);
  if (second.ok() || second.error().code != ErrorCode::kPermissionDenied) return second;
  return Error{ErrorCode::kPermissionDenied,
               "the access token is refused (" + first.error().message +
                   "), and so is the ID token (" + second.error().message + ")"};
}

Status LogInAtProvider(const Context& context) {
  const std::vector<std::string>& bootstrap = context.connection.bootstrap;
  TRY_ASSIGN(const ClusterBinding cluster, BindingOf(bootstrap, context.security));
  TRY_ASSIGN(const LoginView node, AskForProvider(bootstrap, context.security, context.timeout_ms));
  TRY_ASSIGN(const DeviceLogin login, PlanLogin(context, node));
  const SessionStore store(FromEnvironment);
  TRY(store.Locked([] { return Status(); }));  // a bad folder shows before the person's work
  TRY_ASSIGN(const oauth::TokenAnswer answer, RunDeviceFlow(login));
  LoginSession session{.cluster = cluster,
                       .node_issuer = node.issuer,
                       .certificate = AbsolutePath(context.security.cert_file),
                       .provider = {.client_id = login.client.id,
                                    .ca_file = login.settings.ca_file,
                                    .token_url = login.endpoints.token,
                                    .revocation_url = login.endpoints.revocation}};
  TRY_ASSIGN(const IdentityView identity, AdoptAcceptedToken(context, answer, &session));
  // Earlier sessions are not revoked: at some providers that would end this one too.
  TRY(store.Locked([&]() -> Status {
    TRY(store.Remove(cluster));
    return store.Save(session);
  }));
  if (NamesIdentity(context.connection.security) &&
      !HasSecretOfLogin(context.connection.security)) {
    std::cerr << "jangada: warning: a user, token file or client secret is set too, and commands "
                 "use it in place of this session\n";
  }
  return Answer(context, json::Identity(identity), "logged in as " + Printable(identity.principal));
}

Status LogOutAtProvider(const Context& context) {
  TRY_ASSIGN(const ClusterBinding cluster,
             BindingOf(context.connection.bootstrap, context.security));
  const SessionStore store(FromEnvironment);
  // The session is deleted even if the secret cannot be read.
  const Result<std::string> secret = ReadSecretOfLogin(context.connection.security);
  std::vector<LoginSession> sessions;
  if (store.exists()) {
    TRY(store.Locked([&]() -> Status {
      TRY_ASSIGN(sessions, store.Remove(cluster));
      return {};
    }));
  }
  bool is_revoked = !sessions.empty();
  for (const LoginSession& session : sessions) {
    const Status revoked =
        secret.ok() ? RevokeSession(session, *secret, context.timeout_ms) : secret.error();
    if (revoked.ok()) continue;
    is_revoked = false;
    std::cerr << "jangada: warning: the session is deleted here, but the identity provider has not "
                 "revoked it: "
              << Printable(revoked.error().message) << "\n";
  }
  return Answer(context,
                json::Document({{"logged_out", !sessions.empty()}, {"revoked", is_revoked}}),
                sessions.empty() ? "there is no session for these nodes" : "logged out");
}

}  // namespace

Command LoginRow() {
  return {.name = "login",
          .about = "Log in at the cluster's identity provider, with a browser on any device",
          .more =
              "The node names the provider, the client and the scopes, unless --oidc-issuer, "
              "--oidc-client-id or --oidc-scope is given. Later commands for the same nodes use "
              "the session and refresh it, until the provider ends it. If the node's client has a "
              "secret, as at Google, give --oidc-client-secret-file without --oidc-client-id, here "
              "and to the later commands.",
          .examples = {{"At the cluster of a profile", "jangada login --profile production"}},
          .json = WhoAmIRow().json,
          .also = {"signin"},
          .anonymous = true,
          .run = LogInAtProvider};
}

Command LogoutRow() {
  return {.name = "logout",
          .about = "Delete the session of `jangada login`, and revoke it at the provider",
          .more = "Nodes accept a token that was already issued until it expires.",
          .examples = {{"At the cluster of a profile", "jangada logout --profile production"}},
          .json = R"({"logged_out": "boolean", "revoked": "boolean"})",
          .also = {"signout"},
          .anonymous = true,
          .run = LogOutAtProvider};
}

}  // namespace jangada::client
