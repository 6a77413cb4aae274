#include "base/oauth.h"

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/cut_text.h"
#include "base/invalid.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/text_file.h"

namespace jangada::oauth {
namespace {

using nlohmann::json;

constexpr int kOk = 200;
constexpr size_t kMaxQuotedBytes = 400;
constexpr double kMaxLifetimeSeconds = 1e9;

std::string Quoted(const std::string& text) { return Printable(CutText(text, kMaxQuotedBytes)); }

std::string TextIn(const json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

/// Some providers send the number as a string.
int64_t LifetimeMsIn(const json& answer) {
  const auto found = answer.find("expires_in");
  if (found == answer.end()) return 0;
  const double seconds = found->is_number()
                             ? found->get<double>()
                             : std::strtod(TextIn(answer, "expires_in").c_str(), nullptr);
  return seconds > 0 ? static_cast<int64_t>(std::min(seconds, kMaxLifetimeSeconds) * 1000) : 0;
}

std::string DiscoveryUrl(const std::string& issuer) {
  return issuer + (issuer.ends_with('/') ? "" : "/") + ".well-known/openid-configuration";
}

bool MayPass(int status) { return status >= 500 || status == 408 || status == 429; }

Error WrongStatus(const std::string& url, int status) {
  const bool redirects = status / 100 == 3;
  return {MayPass(status) ? ErrorCode::kUnavailable : ErrorCode::kInvalidArgument,
          Quoted(url) + " answers with HTTP status " + std::to_string(status) +
              (redirects ? ", and redirects are not followed" : "")};
}

}  // namespace

Result<std::string> GetDocument(const std::string& url, const http::Settings& settings) {
  TRY_ASSIGN(http::Reply reply, http::Send({.url = url}, settings));
  if (reply.status != kOk) return WrongStatus(url, reply.status);
  return std::move(reply.body);
}

Result<Endpoints> Discover(const std::string& issuer, const http::Settings& settings) {
  TRY_ASSIGN(const std::string text, GetDocument(DiscoveryUrl(issuer), settings));
  return ReadDiscoveryDocument(issuer, text);
}

Result<Endpoints> ReadDiscoveryDocument(const std::string& issuer, std::string_view text) {
  const json document = json::parse(text, nullptr, /*allow_exceptions=*/false);
  const std::string named = TextIn(document, "issuer");
  if (named.empty()) return Invalid(Quoted(DiscoveryUrl(issuer)) + " is no discovery document");
  if (named != issuer) {
    return Invalid("the provider at " + Quoted(issuer) + " calls itself '" + Quoted(named) +
                   "'; give exactly that as the issuer");
  }
  return Endpoints{.keys = TextIn(document, "jwks_uri"),
                   .authorization = TextIn(document, "authorization_endpoint"),
                   .token = TextIn(document, "token_endpoint"),
                   .device_authorization = TextIn(document, "device_authorization_endpoint"),
                   .end_session = TextIn(document, "end_session_endpoint"),
                   .revocation = TextIn(document, "revocation_endpoint")};
}

Result<http::Reply> Post(const std::string& url, const Client& client, http::Form form,
                         const http::Settings& settings) {
  http::Request request{.url = url};
  if (client.secret.empty()) {
    form.emplace_back("client_id", client.id);
  } else {  // RFC 6749, section 2.3.1
    request.user = http::Escape(client.id);
    request.password = http::Escape(client.secret);
  }
  request.form = std::move(form);
  return http::Send(request, settings);
}

Result<TokenAnswer> RequestToken(const std::string& url, const Client& client, http::Form grant,
                                 const http::Settings& settings) {
  TRY_ASSIGN(const http::Reply reply, Post(url, client, std::move(grant), settings));
  return ReadTokenAnswer(url, reply);
}

Result<TokenAnswer> ReadTokenAnswer(const std::string& url, const http::Reply& reply) {
  const json body = json::parse(reply.body, nullptr, /*allow_exceptions=*/false);
  TokenAnswer answer;
  answer.error = TextIn(body, "error");
  if (!answer.error.empty() && !MayPass(reply.status)) {
    const std::string description = TextIn(body, "error_description");
    answer.refusal = "the identity provider answers " + Quoted(answer.error) +
                     (description.empty() ? "" : " (" + Quoted(description) + ")");
    return answer;
  }
  if (reply.status != kOk) return WrongStatus(url, reply.status);
  answer.access_token = TextIn(body, "access_token");
  if (!IsBearerToken(answer.access_token)) {
    return Invalid(Quoted(url) + " answers without an access token of at most 64 KiB");
  }
  answer.id_token = TextIn(body, "id_token");
  answer.refresh_token = TextIn(body, "refresh_token");
  answer.lifetime_ms = LifetimeMsIn(body);
  return answer;
}

bool IsBearerToken(std::string_view text) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/=";
  return !text.empty() && text.size() <= kMaxTokenBytes &&
         text.find_first_not_of(kLetters) == std::string_view::npos;
}

Result<std::string> ReadSecretFile(const std::string& path) {
  TRY_ASSIGN(const std::string text, ReadTextFile(path, 4 * kMaxTokenBytes));
  std::string line(Trimmed(text));
  if (line.empty() || std::ranges::any_of(line, [](unsigned char c) { return c < ' '; })) {
    return Invalid("'" + Quoted(path) + "' must hold one line");
  }
  return line;
}

}  // namespace jangada::oauth
