#include "server/console/sign_in/provider_client.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/invalid.h"
#include "base/log.h"

namespace jangada::server::console {
namespace {

constexpr size_t kThreadsOfAPool = 2;
/// A stranger's request holds an HTTP connection while it waits, and health probes need some too.
constexpr size_t kMaxQueuedOfStrangers = 12;
constexpr size_t kMaxAwaitingDiscovery = 8;
constexpr size_t kMaxQueuedOfSessions = 256;
constexpr int64_t kMaxQueuedUs = 10'000'000;
constexpr int64_t kDiscoverAgainUs = 1'000'000;

Error ProviderIsBusy() {
  return {ErrorCode::kThrottled, "too many requests wait for the identity provider"};
}

/// Whether `text` holds a part of `secret`; it may have been cut.
bool Quotes(std::string_view text, std::string_view secret) {
  const size_t part = std::min<size_t>(12, secret.size());
  for (size_t i = 0; part > 0 && i + part <= text.size(); ++i) {
    if (secret.find(text.substr(i, part)) != std::string_view::npos) return true;
  }
  return false;
}

}  // namespace

ProviderClient::ProviderClient(const ProviderOptions& options, Executor& home)
    : options_(options),
      home_(home),
      settings_{.ca_file = options.ca_file, .stop = &stopping_},
      for_strangers_(kThreadsOfAPool, kMaxQueuedOfStrangers),
      for_sessions_(kThreadsOfAPool, kMaxQueuedOfSessions) {}

ProviderClient::~ProviderClient() { stopping_ = true; }

template <class T>
void ProviderClient::Ask(security::WorkerPool& pool, const std::string& caller,
                         CallbackOf<Result<T>()> request, Callback<Result<T>> done) {
  // Shared, because the pool destroys a task that it refuses.
  const auto finish = [this, shared = std::make_shared<Callback<Result<T>>>(std::move(done))](
                          Result<T> outcome) {
    home_.Post([shared, outcome = std::move(outcome)]() mutable { (*shared)(std::move(outcome)); });
  };
  const int64_t late_us = ClockUs(CLOCK_MONOTONIC) + kMaxQueuedUs;
  const bool queued =
      pool.TrySubmit(caller, [request = std::move(request), finish, late_us]() mutable {
        finish(ClockUs(CLOCK_MONOTONIC) < late_us ? request() : Result<T>(ProviderIsBusy()));
      });
  if (!queued) finish(ProviderIsBusy());
}

void ProviderClient::Discover(Callback<Status> done) {
  if (home_.NowUs() < discover_again_us_) return done(discovery_);
  if (awaiting_discovery_.size() >= kMaxAwaitingDiscovery) {
    return done(endpoints_.token.empty() ? ProviderIsBusy() : discovery_);
  }
  awaiting_discovery_.push_back(std::move(done));
  if (awaiting_discovery_.size() > 1) return;
  Ask<oauth::Endpoints>(
      for_strangers_, "", [this] { return oauth::Discover(options_.issuer, settings_); },
      [this](Result<oauth::Endpoints> found) { OnDiscovery(std::move(found)); });
}

void ProviderClient::OnDiscovery(Result<oauth::Endpoints> found) {
  if (found.ok() && (found->authorization.empty() || found->token.empty())) {
    found = Invalid("the identity provider's discovery document offers no code flow");
  }
  discovery_ = found.ok() ? Status() : found.error();
  if (found.ok()) endpoints_ = *std::move(found);
  discover_again_us_ = home_.NowUs() + kDiscoverAgainUs;
  for (Callback<Status>& done : std::exchange(awaiting_discovery_, {})) done(discovery_);
}

Result<oauth::TokenAnswer> ProviderClient::Grant(const std::string& url, const http::Form& grant,
                                                 const std::string& secret) const {
  TRY_ASSIGN(oauth::TokenAnswer answer,
             oauth::RequestToken(url, options_.client, grant, settings_));
  if (answer.error.empty()) return answer;
  // Some providers repeat what they refuse.
  if (Quotes(answer.refusal, secret) || Quotes(answer.refusal, options_.client.secret)) {
    answer.refusal = "the identity provider refuses, in words that hold a secret";
  }
  if (answer.error == "invalid_client" || answer.error == "unauthorized_client") {
    answer.refusal += "; see oidc.console_client_id and oidc.console_client_secret_file";
  }
  return Error{ErrorCode::kPermissionDenied, answer.refusal};
}

void ProviderClient::Redeem(const std::string& caller, const Code& code,
                            Callback<Result<Tokens>> done) {
  const auto request = [this, code, url = endpoints_.token]() -> Result<Tokens> {
    const http::Form grant = {{"grant_type", "authorization_code"},
                              {"code", code.code},
                              {"redirect_uri", code.redirect_uri},
                              {"code_verifier", code.verifier}};
    TRY_ASSIGN(const oauth::TokenAnswer answer, Grant(url, grant, code.code));
    const int64_t wall_now_ms = ClockUs(CLOCK_REALTIME) / 1000;
    TRY(CheckIdToken(answer.id_token, options_.issuer, options_.client.id, code.nonce,
                     wall_now_ms));
    return TokensOf(answer, options_.trusted, wall_now_ms);
  };
  Ask<Tokens>(for_strangers_, caller, request, std::move(done));
}

void ProviderClient::Refresh(const std::string& caller, const std::string& refresh_token,
                             Callback<Result<Tokens>> done) {
  const auto request = [this, refresh_token, url = endpoints_.token]() -> Result<Tokens> {
    const http::Form grant = {{"grant_type", "refresh_token"}, {"refresh_token", refresh_token}};
    TRY_ASSIGN(oauth::TokenAnswer answer, Grant(url, grant, refresh_token));
    if (answer.refresh_token.empty()) answer.refresh_token = refresh_token;  // RFC 6749, section 6
    return TokensOf(answer, options_.trusted, ClockUs(CLOCK_REALTIME) / 1000);
  };
  Ask<Tokens>(for_sessions_, caller, request, std::move(done));
}

void ProviderClient::Revoke(const std::string& caller, const std::string& refresh_token) {
  if (refresh_token.empty() || endpoints_.revocation.empty()) return;
  const auto request = [this, refresh_token, url = endpoints_.revocation] {
    const http::Form form = {{"token", refresh_token}, {"token_type_hint", "refresh_token"}};
    return oauth::Post(url, options_.client, form, settings_);
  };
  Ask<http::Reply>(for_sessions_, caller, request, [](Result<http::Reply> reply) {
    if (reply.ok() && reply->status / 100 == 2) return;
    log::Warn("console cannot revoke a refresh token reason=\"{}\"",
              reply.ok() ? "HTTP status " + std::to_string(reply->status) : reply.error().message);
  });
}

}  // namespace jangada::server::console
