#include "client/cli/login/session.h"

#include <optional>
#include <string>
#include <utility>

#include "client/cli/output/output.h"
#include "client/tokens/token_lifetime.h"

namespace jangada::client {
namespace {

Error SessionEnded(const std::string& why) {
  return {ErrorCode::kPermissionDenied, "the session has ended: " + why + "; run `jangada login`"};
}

/// 0 also after the clock was set back.
int64_t TokenLeftMs(const LoginSession& session) {
  const int64_t age_ms = WallNowUs() / 1000 - session.obtained_ms;
  return age_ms < 0 || age_ms > session.lifetime_ms ? 0 : session.lifetime_ms - age_ms;
}

/// Which of the new tokens follows the session's.
TokenKind KindOfSuccessor(const LoginSession& session, const oauth::TokenAnswer& answer) {
  const bool is_id_token = HaveSameIssuerAndAudience(session.token, answer.id_token) &&
                           !HaveSameIssuerAndAudience(session.token, answer.access_token);
  return is_id_token ? TokenKind::kId : TokenKind::kAccess;
}

/// A client asks again only when its token is half spent or was refused.
class SessionTokenSource {
 public:
  SessionTokenSource(SessionStore store, ClusterBinding cluster, std::string client_secret)
      : store_(std::move(store)),
        cluster_(std::move(cluster)),
        client_secret_(std::move(client_secret)) {}

  Result<AccessToken> operator()() {
    TRY_ASSIGN(LoginSession session, Read());
    if (IsDue(session)) {
      const Status refreshed = store_.Locked([&]() -> Status {
        TRY_ASSIGN(session, Read());  // another command may have been first
        return IsDue(session) ? Refresh(&session) : Status();
      });
      const bool can_go_on = session.token != last_returned_ && TokenLeftMs(session) > 0;
      if (!refreshed.ok() && !can_go_on) return refreshed.error();
    }
    last_returned_ = session.token;
    return AccessToken{.text = session.token, .lifetime_ms = TokenLeftMs(session)};
  }

 private:
  Result<LoginSession> Read() const {
    TRY_ASSIGN(std::optional<LoginSession> session, store_.Find(cluster_));
    if (!session) return SessionEnded("it was logged out");
    return *std::move(session);
  }

  bool IsDue(const LoginSession& session) const {
    if (session.refresh_token.empty()) return TokenLeftMs(session) == 0;
    return session.token == last_returned_ || TokenLeftMs(session) <= session.lifetime_ms / 2;
  }

  Status Refresh(LoginSession* session) const {
    if (session->refresh_token.empty()) return SessionEnded("its token has expired");
    const LoginSession::Provider& provider = session->provider;
    const http::Form grant = {{"grant_type", "refresh_token"},
                              {"refresh_token", session->refresh_token}};
    TRY_ASSIGN(const oauth::TokenAnswer answer,
               oauth::RequestToken(provider.token_url, {provider.client_id, client_secret_}, grant,
                                   {.ca_file = provider.ca_file}));
    if (answer.access_token.empty()) {
      const bool quotes_token = answer.refusal.find(session->refresh_token) != std::string::npos;
      const std::string why = quotes_token ? "the identity provider refuses" : answer.refusal;
      if (answer.error == "temporarily_unavailable") return Error{ErrorCode::kUnavailable, why};
      if (client_secret_.empty() &&
          (answer.error == "invalid_client" || answer.error == "invalid_request")) {
        return SessionEnded(
            why + "; a client with a secret needs --oidc-client-secret-file in each command");
      }
      return SessionEnded(why);
    }
    if (!AdoptTokens(answer, KindOfSuccessor(*session, answer), session).ok())
      return SessionEnded("its refresh has brought no JWT");
    return store_.Save(*session);
  }

  SessionStore store_;
  ClusterBinding cluster_;
  std::string client_secret_;
  std::string last_returned_;
};

}  // namespace

Status AdoptTokens(const oauth::TokenAnswer& answer, TokenKind kind, LoginSession* session) {
  const bool takes_id_token = kind == TokenKind::kId || !IsJwt(answer.access_token);
  if (takes_id_token && !(oauth::IsBearerToken(answer.id_token) && IsJwt(answer.id_token))) {
    return Error{ErrorCode::kPermissionDenied,
                 "the identity provider's access token is no JWT, and it has sent no ID token; ask "
                 "for the scope openid"};
  }
  session->token = takes_id_token ? answer.id_token : answer.access_token;
  if (!answer.refresh_token.empty()) session->refresh_token = answer.refresh_token;
  session->obtained_ms = WallNowUs() / 1000;
  session->lifetime_ms = !takes_id_token && answer.lifetime_ms > 0
                             ? answer.lifetime_ms
                             : LifetimeOfFreshMs(session->token, session->obtained_ms);
  return {};
}

std::function<Result<AccessToken>()> SessionTokens(const SessionStore& store,
                                                   const ClusterBinding& cluster,
                                                   const std::string& client_secret) {
  return SessionTokenSource(store, cluster, client_secret);
}

Status RevokeSession(const LoginSession& session, const std::string& client_secret,
                     int64_t timeout_ms) {
  constexpr int kRevoked = 200;
  const LoginSession::Provider& provider = session.provider;
  if (provider.revocation_url.empty()) {
    return Error{ErrorCode::kFailedPrecondition, "it has no revocation endpoint"};
  }
  const bool can_refresh = !session.refresh_token.empty();
  const http::Form form = {{"token", can_refresh ? session.refresh_token : session.token},
                           {"token_type_hint", can_refresh ? "refresh_token" : "access_token"}};
  TRY_ASSIGN(const http::Reply reply,
             oauth::Post(provider.revocation_url, {provider.client_id, client_secret}, form,
                         {.ca_file = provider.ca_file, .timeout_ms = timeout_ms}));
  if (reply.status == kRevoked) return {};
  return Error{ErrorCode::kUnavailable,
               "it answers with HTTP status " + std::to_string(reply.status)};
}

}  // namespace jangada::client
