#include "server/console/sign_in/sign_in.h"

#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "base/cut_text.h"
#include "base/invalid.h"
#include "base/log.h"
#include "base/printable.h"
#include "server/console/access.h"
#include "server/console/pages.h"
#include "server/console/sign_in/random_text.h"

namespace jangada::server::console {
namespace {

constexpr char kSignInPath[] = "/sign-in";
constexpr char kCallbackPath[] = "/oidc-callback";
constexpr char kSignedOutPath[] = "/signed-out";
constexpr size_t kMaxProviderTextBytes = 400;

int StatusOfRefusal(const Error& error) {
  if (error.code == ErrorCode::kThrottled) return 429;
  if (error.code == ErrorCode::kUnavailable) return 503;
  return error.code == ErrorCode::kPermissionDenied ? 403 : 400;
}

/// Makes sentences of a phrase that says what failed, by adding what to do.
Error WithAdvice(const Error& error) {
  return {error.code,
          "The sign-in failed: " + error.message +
              (MayPass(error) ? ". Try again later, or sign in with a password."
                              : ". If it fails again, show this to the administrator.")};
}

/// The provider's own refusal, which the browser brings (RFC 6749, section 4.1.2.1).
Error RefusalIn(const HttpRequest& request) {
  const std::string description = ParameterOf(request, "error_description");
  const std::string text =
      ParameterOf(request, "error") + (description.empty() ? "" : " (" + description + ")");
  return {ErrorCode::kPermissionDenied,
          "The identity provider did not sign you in: " + CutText(text, kMaxProviderTextBytes) +
              ". Try again, or ask its administrator for access to this console."};
}

/// A text field of the JSON API's answer, or else the whole answer.
std::string TextOfAnswer(const HttpAnswer& answer, const char* field) {
  nlohmann::json body = nlohmann::json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  if (body.is_object() && body[field].is_string()) return body[field].get<std::string>();
  return answer.body;
}

/// The node's reason, to follow a colon.
std::string PhraseOf(const HttpAnswer& refusal) {
  constexpr std::string_view kOpening = "authentication failed: ";
  std::string text = TextOfAnswer(refusal, "message");
  if (text.starts_with(kOpening)) text.erase(0, kOpening.size());
  return text.substr(0, text.find_last_not_of(".\n") + 1);
}

/// Scripts are offered Basic, for which some wait. A browser would open its dialog.
HttpAnswer AskToSignIn(const HttpRequest& request) {
  if (request.headers.contains("origin") || request.headers.contains("sec-fetch-site")) {
    return AskForToken("Your session has ended. Sign in again.");
  }
  return AskForLogin(
      "Send a user of the cluster and its password, or a token of the identity provider after "
      "`Authorization: Bearer`.");
}

}  // namespace

bool SignIn::Serves(const std::string& path) {
  return IsIndex(path) || path == kSignInPath || path == kCallbackPath || path == kEndSessionPath ||
         path == kSignedOutPath;
}

Result<Site> SignIn::SiteOf(const HttpRequest& request) const {
  return options_.site ? *options_.site : Site::Of(request);
}

/// A browser that came by another address must begin at the one to which it will come back.
HttpAnswer SignIn::Page(int status, const std::string& title, const std::string& message) const {
  return Render({.status = status,
                 .title = title,
                 .message = message,
                 .sign_in_url = options_.site ? options_.site->UrlOf(kSignInPath)
                                              : std::string(".") + kSignInPath});
}

void SignIn::Handle(HttpRequest request, Callback<HttpAnswer> done) {
  Result<Site> site = SiteOf(request);
  if (!site.ok()) return done(Page(400, "Not signed in", site.error().message));
  thread_.Post([this, visit = Visit{std::move(request), std::move(done),
                                    *std::move(site)}]() mutable { Route(std::move(visit)); });
}

void SignIn::Route(Visit visit) {
  const std::string path = visit.request.path;
  if (path == kCallbackPath) return OnReturn(std::move(visit));
  if (path == kEndSessionPath) return EndSession(std::move(visit));
  if (path != kSignInPath) return ShowIndex(std::move(visit));
  provider_.Discover([this, visit = std::move(visit)](const Status& discovery) mutable {
    SendToProvider(std::move(visit), discovery);
  });
}

void SignIn::ShowIndex(Visit visit) {
  const std::string id = visit.session_id();
  const bool is_index = IsIndex(visit.request.path);
  if (sessions_.IsOpen(id)) {
    return visit.done(is_index ? ServeFile("/") : RedirectTo(visit.site.UrlOf("/")));
  }
  if (!is_index) return visit.done(Page(200, "Signed out", ""));
  visit.done(Page(200, "Sign in", id.empty() ? "" : "Your session has ended."));
}

// ---- signing in ----

void SignIn::SendToProvider(Visit visit, const Status& discovery) {
  if (!discovery.ok()) return Refuse(std::move(visit), WithAdvice(discovery.error()));
  // The browser keeps its secret, so that several of its tabs can sign in at once.
  const std::string known = visit.site.CookieIn(visit.request, Site::Cookie::kBrowser);
  const std::string browser = known.empty() ? RandomText() : known;
  const Result<std::string> state = states_.Issue(browser, thread_.NowUs());
  if (!state.ok()) return Refuse(std::move(visit), state.error());
  const Result<std::string> url =
      LinkTo(provider_.endpoints().authorization,
             {{"response_type", "code"},
              {"client_id", options_.client.id},
              {"redirect_uri", visit.site.UrlOf(kCallbackPath)},
              {"scope", options_.scopes},
              {"state", *state},
              {"nonce", states_.NonceOf(*state)},
              {"code_challenge", Sha256Text(states_.VerifierOf(*state))},
              {"code_challenge_method", "S256"}});
  if (!url.ok()) return Refuse(std::move(visit), WithAdvice(url.error()));
  HttpAnswer answer = RedirectTo(*url);
  if (known.empty())
    answer.headers.push_back(visit.site.SetCookie(Site::Cookie::kBrowser, browser));
  visit.done(std::move(answer));
}

void SignIn::OnReturn(Visit visit) {
  const HttpRequest request = visit.request;
  const std::string state = ParameterOf(request, "state");
  const std::string browser = visit.site.CookieIn(request, Site::Cookie::kBrowser);
  const Status redeemed = states_.Redeem(state, browser, thread_.NowUs());
  if (!redeemed.ok()) return Refuse(std::move(visit), redeemed.error());
  // RFC 9207; not every provider sends it.
  const std::string issuer = ParameterOf(request, "iss");
  if (!issuer.empty() && issuer != options_.issuer) {
    return Refuse(std::move(visit),
                  WithAdvice(Invalid("the answer comes from another issuer than oidc.issuer")));
  }
  if (!ParameterOf(request, "error").empty()) return Refuse(std::move(visit), RefusalIn(request));
  const ProviderClient::Code code{.code = ParameterOf(request, "code"),
                                  .redirect_uri = visit.site.UrlOf(kCallbackPath),
                                  .verifier = states_.VerifierOf(state),
                                  .nonce = states_.NonceOf(state)};
  provider_.Redeem(request.client, code,
                   [this, visit = std::move(visit)](Result<Tokens> tokens) mutable {
                     OnTokens(std::move(visit), std::move(tokens));
                   });
}

void SignIn::OnTokens(Visit visit, Result<Tokens> tokens) {
  if (!tokens.ok()) return Refuse(std::move(visit), WithAdvice(tokens.error()));
  HttpRequest who_am_i = WhoAmIFor(visit.request);
  api_.CallWithToken(
      std::move(who_am_i), tokens->bearer,
      [this, visit = std::move(visit), tokens = *tokens](HttpAnswer verdict) mutable {
        thread_.Post([this, visit = std::move(visit), tokens, verdict]() mutable {
          OnWhoAmI(std::move(visit), std::move(tokens), verdict);
        });
      });
}

void SignIn::OnWhoAmI(Visit visit, Tokens tokens, const HttpAnswer& verdict) {
  if (verdict.status != 200) {
    const bool may_pass = verdict.status == 429 || verdict.status >= 500;
    return Refuse(std::move(visit),
                  WithAdvice({may_pass ? ErrorCode::kUnavailable : ErrorCode::kPermissionDenied,
                              "this node does not accept the identity provider's token: " +
                                  PhraseOf(verdict)}));
  }
  // Revoking the former tokens would, at some providers, revoke the new ones too.
  sessions_.Close(visit.session_id());
  const std::string principal = TextOfAnswer(verdict, "principal");
  const Result<std::string> id = sessions_.Open(principal, std::move(tokens));
  if (!id.ok()) return Refuse(std::move(visit), id.error());
  log::Info("console sign-in principal={} from={}", Printable(principal), visit.request.client);
  HttpAnswer answer = RedirectTo(visit.site.UrlOf("/"));
  answer.headers.push_back(visit.site.SetCookie(Site::Cookie::kSession, *id));
  visit.done(std::move(answer));
}

void SignIn::Refuse(Visit visit, const Error& error) {
  if (const uint64_t times = log_limiter_.Note(ErrorCodeName(error.code), thread_.NowUs())) {
    log::Warn("console sign-in refused from={} reason=\"{}\" times={}", visit.request.client,
              Printable(error.message), times);
  }
  visit.done(Page(StatusOfRefusal(error), "Not signed in", error.message));
}

// ---- signing out ----

/// Without id_token_hint, which would hand the browser a token that the node may accept.
void SignIn::EndSession(Visit visit) {
  if (const std::optional<std::string> principal = sessions_.SignOut(visit.session_id())) {
    log::Info("console sign-out principal={} from={}", Printable(*principal), visit.request.client);
  }
  const std::string back = visit.site.UrlOf(kSignedOutPath);
  const Result<std::string> at_provider =
      LinkTo(provider_.endpoints().end_session,
             {{"client_id", options_.client.id}, {"post_logout_redirect_uri", back}});
  const nlohmann::json body = {{"next", at_provider.ok() ? *at_provider : back}};
  visit.done({.content_type = "application/json",
              .body = body.dump() + "\n",
              .headers = {visit.site.SetCookie(Site::Cookie::kSession, "")}});
}

// ---- the calls of a session ----

void SignIn::CallApi(HttpRequest request, Callback<HttpAnswer> done) {
  Result<Site> site = SiteOf(request);
  if (!site.ok() || site->CookieIn(request, Site::Cookie::kSession).empty()) {
    return done(AskToSignIn(request));
  }
  thread_.Post(
      [this, visit = Visit{std::move(request), std::move(done), *std::move(site)}]() mutable {
        CallAsSession(std::move(visit), "");
      });
}

void SignIn::CallAsSession(Visit visit, const std::string& refused) {
  const std::string id = visit.session_id();
  sessions_.GetBearer(id, refused,
                      [this, visit = std::move(visit),
                       is_last_try = !refused.empty()](const Result<std::string>& bearer) mutable {
                        if (bearer.ok())
                          return CallWithBearer(std::move(visit), *bearer, is_last_try);
                        const Error& error = bearer.error();
                        if (!MayPass(error)) return visit.done(AskForToken(error.message));
                        HttpAnswer answer =
                            PlainAnswer(StatusOfRefusal(error), error.message + "\n");
                        answer.headers.emplace_back("Jangada-Session: waiting");
                        visit.done(std::move(answer));
                      });
}

/// A call whose token was refused has done nothing, and a fresh token may help: the key may have
/// been withdrawn.
void SignIn::CallWithBearer(Visit visit, const std::string& bearer, bool is_last_try) {
  HttpRequest request = visit.request;
  api_.CallWithToken(
      std::move(request), bearer,
      [this, visit = std::move(visit), bearer, is_last_try](HttpAnswer answer) mutable {
        if (answer.status != 401) return visit.done(std::move(answer));
        thread_.Post([this, visit = std::move(visit), bearer, is_last_try, answer]() mutable {
          if (!is_last_try) return CallAsSession(std::move(visit), bearer);
          sessions_.Close(visit.session_id());
          visit.done(AskForToken("Your session has ended, because the node refuses its token: " +
                                 PhraseOf(answer) + ". Sign in again."));
        });
      });
}

}  // namespace jangada::server::console
