// SignIn: the console's sign-in through the identity provider, by the code flow of OpenID Connect
// with PKCE. The tokens stay here; the browser gets a cookie with the id of its session. A
// session's token is the bearer of its calls, so the node's verifier, ACLs and audit log apply.
//
//   GET /               the console if the browser has a session, or else the sign-in page
//   GET /sign-in        sends the browser to the provider
//   GET /oidc-callback  where it comes back
//   POST /end-session   signs out, and answers {"next": URL} for the browser to visit
//   GET /signed-out     where it comes back from there
//
// No request chooses where a browser is sent. Requests have passed Access. The methods are for any
// thread, and `done` is called from any; all state belongs to a thread of its own.
#pragma once

#include <string>

#include "base/callback.h"
#include "base/log_rate_limiter.h"
#include "base/thread_executor.h"
#include "server/console/json_api.h"
#include "server/console/sign_in/provider_client.h"
#include "server/console/sign_in/provider_options.h"
#include "server/console/sign_in/sessions.h"
#include "server/console/sign_in/site.h"
#include "server/console/sign_in/states.h"
#include "server/monitoring/http_server.h"

namespace jangada::server::console {

class SignIn {
 public:
  static constexpr char kEndSessionPath[] = "/end-session";

  /// `options` outlives it. `api` is used until Stop, and its calls end before this is destroyed.
  SignIn(const ProviderOptions& options, JsonApi& api) : options_(options), api_(api) {}
  ~SignIn() { Stop(); }

  /// Drops the requests under way. Idempotent.
  void Stop() { thread_.Stop(); }

  /// Whether it is one of the paths above.
  static bool Serves(const std::string& path);
  /// REQUIRES: Serves(request.path)
  void Handle(HttpRequest request, Callback<HttpAnswer> done);
  /// JsonApi::Call as the request's session; 401 if it has none.
  void CallApi(HttpRequest request, Callback<HttpAnswer> done);

 private:
  /// A request on its way to its answer.
  struct Visit {
    HttpRequest request;
    Callback<HttpAnswer> done;
    Site site;

    std::string session_id() const { return site.CookieIn(request, Site::Cookie::kSession); }
  };

  Result<Site> SiteOf(const HttpRequest& request) const;
  HttpAnswer Page(int status, const std::string& title, const std::string& message) const;

  // On `thread_`.
  void Route(Visit visit);
  void ShowIndex(Visit visit);
  void SendToProvider(Visit visit, const Status& discovery);
  void OnReturn(Visit visit);
  void OnTokens(Visit visit, Result<Tokens> tokens);
  void OnWhoAmI(Visit visit, Tokens tokens, const HttpAnswer& verdict);
  void EndSession(Visit visit);
  /// `error`: sentences for the user.
  void Refuse(Visit visit, const Error& error);
  /// `refused`: a token with which the call has failed already; empty: none.
  void CallAsSession(Visit visit, const std::string& refused);
  void CallWithBearer(Visit visit, const std::string& bearer, bool is_last_try);

  const ProviderOptions& options_;
  JsonApi& api_;
  ThreadExecutor thread_{"console-sign-in"};
  ProviderClient provider_{options_, thread_};
  Sessions sessions_{provider_, thread_};
  SignInStates states_;
  LogRateLimiter log_limiter_{LogRateLimiter::kMinuteUs, 10};
};

}  // namespace jangada::server::console
