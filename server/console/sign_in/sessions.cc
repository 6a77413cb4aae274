#include "server/console/sign_in/sessions.h"

#include <utility>

#include "base/log.h"
#include "base/printable.h"
#include "server/console/access.h"

namespace jangada::server::console {
namespace {

/// A call holds an HTTP connection while it waits, and health probes need some too.
constexpr size_t kMaxWaitingCalls = 16;
constexpr int64_t kRefreshAgainUs = 1'000'000;

Error SessionEnded(const std::string& cause = "") {
  return {ErrorCode::kNotFound,
          "Your session has ended" + (cause.empty() ? "" : ": " + cause) + ". Sign in again."};
}

}  // namespace

Result<std::string> Sessions::Open(const std::string& principal, Tokens tokens) {
  return table_.Add(principal, std::move(tokens), home_.NowUs());
}

bool Sessions::IsOpen(const std::string& id) { return table_.Find(id, home_.NowUs()) != nullptr; }

std::optional<std::string> Sessions::SignOut(const std::string& id) {
  const std::optional<ProviderSession> session = Close(id);
  if (!session) return std::nullopt;
  provider_.Revoke(session->principal, session->tokens.refresh_token);
  if (const auto refresh = refreshes_.find(id); refresh != refreshes_.end()) {
    refresh->second.signed_out = true;
  }
  return session->principal;
}

void Sessions::GetBearer(const std::string& id, const std::string& refused,
                         Callback<Result<std::string>> done) {
  const int64_t now_us = home_.NowUs();
  ProviderSession* const session = table_.Find(id, now_us);
  if (session == nullptr) return done(SessionEnded());
  if (now_us < session->usable_until_us && session->tokens.bearer == refused) {
    session->usable_until_us = session->refresh_at_us = now_us;
  }
  const bool can_refresh = !session->tokens.refresh_token.empty();
  if (can_refresh && now_us >= session->refresh_at_us && refreshes_.try_emplace(id).second) {
    provider_.Refresh(session->principal, session->tokens.refresh_token,
                      [this, id, principal = session->principal](Result<Tokens> tokens) {
                        OnRefresh(id, principal, std::move(tokens));
                      });
  }
  if (now_us < session->usable_until_us) return done(session->tokens.bearer);
  if (!can_refresh) {
    Close(id);
    return done(SessionEnded("the identity provider gave it no refresh token"));
  }
  const auto refresh = refreshes_.find(id);
  if (refresh == refreshes_.end()) return done(session->outage);
  // A session holds no more places than are left for the others.
  if (waiting_ + refresh->second.waiting.size() >= kMaxWaitingCalls) {
    return done(Error{ErrorCode::kThrottled,
                      "Too many calls wait for the identity provider; try again shortly."});
  }
  ++waiting_;
  refresh->second.waiting.push_back(std::move(done));
}

void Sessions::OnRefresh(const std::string& id, const std::string& principal,
                         Result<Tokens> tokens) {
  Refresh refresh = std::move(refreshes_.extract(id).mapped());
  waiting_ -= refresh.waiting.size();
  if (tokens.ok() && refresh.signed_out) provider_.Revoke(principal, tokens->refresh_token);
  const Result<std::string> bearer = Apply(id, std::move(tokens));
  for (auto& done : refresh.waiting) done(bearer);
}

Result<std::string> Sessions::Apply(const std::string& id, Result<Tokens> tokens) {
  const int64_t now_us = home_.NowUs();
  ProviderSession* const session = table_.Find(id, now_us);
  if (session == nullptr) return SessionEnded();
  const std::string cause =
      tokens.ok() ? "the node has no room for its new tokens" : tokens.error().message;
  if (!tokens.ok() && MayPass(tokens.error())) {
    if (const uint64_t times = log_limiter_.Note("outage", now_us)) {
      log::Warn("console cannot refresh a session reason=\"{}\" times={}", cause, times);
    }
    session->refresh_at_us = now_us + kRefreshAgainUs;
    session->outage = {ErrorCode::kUnavailable,
                       "Your session cannot be renewed: " + cause +
                           ". It goes on when the identity provider is back. Until then, users of "
                           "the cluster can sign in at " +
                           kPasswordPath + "."};
    return session->outage;
  }
  if (tokens.ok() && table_.Renew(*session, *std::move(tokens), now_us)) {
    return session->tokens.bearer;
  }
  log::Info("console session ended principal={} reason=\"{}\"", Printable(session->principal),
            cause);
  Close(id);
  return SessionEnded(cause);
}

}  // namespace jangada::server::console
