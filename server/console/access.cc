#include "server/console/access.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <string_view>

#include "base/base64.h"
#include "base/log.h"
#include "base/loopback.h"
#include "base/text.h"
#include "base/utf8.h"

namespace jangada::server::console {
namespace {

/// Of a Host header. The port may be any: an SSH tunnel changes it.
std::string_view WithoutPort(std::string_view header) {
  const size_t last = header.find_last_not_of("0123456789");
  return last != std::string_view::npos && header[last] == ':' ? header.substr(0, last) : header;
}

std::optional<HttpAnswer> AnswerAboutSession(const HttpRequest& request) {
  if (request.path != "/signed-in" && request.path != "/sign-out") return std::nullopt;
  const Credentials given = CredentialsOf(request);
  if (request.path == "/signed-in") return PlainAnswer(200, given.password.empty() ? "no" : "yes");
  if (given.password.empty() && !given.user.empty()) return PlainAnswer(200, "Signed out.\n");
  return AskForLogin("Sign out with the button of the console's page.");
}

std::optional<HttpAnswer> RequireLoopback(const HttpRequest& request) {
  if (!request.loopback_listener) {
    return PlainAnswer(
        404,
        "This port serves /healthz, /metrics and /readyz only, because http.listen is "
        "not a loopback address; set console.password_file to serve the console here. In a "
        "container that is JANGADA_SET_CONSOLE_PASSWORD_FILE; with the compose file, set "
        "JANGADA_CONSOLE_PASSWORD in .env.\n");
  }
  if (IsLoopbackHost(WithoutPort(request.header("host"))) && !CameThroughProxy(request)) {
    return AnswerAboutSession(request);
  }
  return PlainAnswer(
      403,
      "Without a password the console answers only as localhost or 127.0.0.1, and not "
      "through a proxy; use such an address, or set console.password_file.\n");
}

/// Sec-Fetch-Site decides, because a proxy may have changed Host. Browsers send it only to loopback
/// and over HTTPS; elsewhere they send Origin. Other clients send neither.
bool IsCrossOrigin(const HttpRequest& request) {
  const std::string_view site = request.header("sec-fetch-site");
  if (!site.empty()) return site != "same-origin";
  const std::string_view origin = request.header("origin");
  const std::string host(request.header("host"));
  return !origin.empty() && origin != "http://" + host && origin != "https://" + host;
}

bool IsSame(std::string_view given, std::string_view password) {
  return given.size() == password.size() &&
         CRYPTO_memcmp(given.data(), password.data(), given.size()) == 0;
}

/// What follows `scheme` in the header Authorization; empty: it has another scheme.
std::string_view AuthorizationOf(const HttpRequest& request, std::string_view scheme) {
  const std::string_view header = request.header("authorization");
  if (!EqualsIgnoringCase(header.substr(0, scheme.size()), scheme)) return {};
  return Trimmed(header.substr(scheme.size()));
}

HttpAnswer AskForPassword() {
  return AskForLogin(
      "The console needs the password in console.password_file, with any user name.");
}

std::optional<HttpAnswer> RequireUser(const HttpRequest& request, bool with_provider) {
  if (!request.tls && !request.loopback_listener) {
    return PlainAnswer(404,
                       "Without TLS this port serves /healthz, /metrics and /readyz only; open the "
                       "console with https://, which tls.http_mode must allow.\n");
  }
  if (auto answer = AnswerAboutSession(request)) return answer;
  const Credentials given = CredentialsOf(request);
  if (with_provider && given.password.empty() && request.path != kPasswordPath) return std::nullopt;
  if (!given.password.empty() && IsUtf8(given.user) && IsUtf8(given.password)) return std::nullopt;
  return AskForLogin("Sign in as a user of the cluster; `jangada user create` makes one.");
}

}  // namespace

std::string Credentials::Digest() const {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  const int done =
      EVP_Digest(password.data(), password.size(), reinterpret_cast<unsigned char*>(digest.data()),
                 nullptr, EVP_sha256(), nullptr);
  CHECK(done == 1);
  return digest;
}

/// From "Basic base64(user:password)".
Credentials CredentialsOf(const HttpRequest& request) {
  const std::string decoded = FromBase64(AuthorizationOf(request, "Basic ")).value_or("");
  const size_t colon = decoded.find(':');
  if (colon == std::string::npos) return {};
  return {decoded.substr(0, colon), decoded.substr(colon + 1)};
}

std::string_view BearerOf(const HttpRequest& request) {
  return AuthorizationOf(request, "Bearer ");
}

bool CameThroughProxy(const HttpRequest& request) {
  for (const char* name :
       {"forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-real-ip"}) {
    if (request.headers.contains(name)) return true;
  }
  return false;
}

HttpAnswer AskForToken(const std::string& sentence) {
  HttpAnswer answer = PlainAnswer(401, sentence + "\n");
  answer.headers.emplace_back(R"(WWW-Authenticate: Bearer realm="Jangada")");
  return answer;
}

HttpAnswer AskForLogin(const std::string& sentence) {
  HttpAnswer answer = PlainAnswer(401, sentence + "\n");
  answer.headers.emplace_back(R"(WWW-Authenticate: Basic realm="Jangada", charset="UTF-8")");
  return answer;
}

std::optional<HttpAnswer> Access::Refusal(const HttpRequest& request, int64_t now_us) {
  if (request.method != "GET" && request.method != "HEAD" && IsCrossOrigin(request)) {
    return PlainAnswer(403, "Pages of other sites may not call the console's API.\n");
  }
  if (uses_cluster_users_) return RequireUser(request, with_provider_);
  return password_.empty() ? RequireLoopback(request) : RequirePassword(request, now_us);
}

std::optional<HttpAnswer> Access::RequirePassword(const HttpRequest& request, int64_t now_us) {
  if (auto answer = AnswerAboutSession(request)) return answer;
  if (now_us >= window_end_us_) wrong_passwords_.clear();
  const bool has_own_count =
      wrong_passwords_.size() < kMaxAddresses || wrong_passwords_.contains(request.client);
  const std::string address = has_own_count ? request.client : "others";
  // The right password is refused too: otherwise the answers would still tell right from wrong.
  const auto wrong = wrong_passwords_.find(address);
  if (wrong != wrong_passwords_.end() && std::ssize(wrong->second) >= kMaxWrongPasswords) {
    HttpAnswer answer = PlainAnswer(429, "Too many wrong passwords; try again in a minute.\n");
    answer.headers.emplace_back("Retry-After: 60");
    return answer;
  }
  const Credentials given = CredentialsOf(request);
  if (given.password.empty()) return AskForPassword();
  // Whoever reads the file does not see spaces at the ends of its line.
  if (IsSame(given.password, password_) || IsSame(given.password, Trimmed(password_)))
    return std::nullopt;
  if (wrong_passwords_.empty()) window_end_us_ = now_us + kWindowUs;
  wrong_passwords_[address].insert(given.Digest());
  if (const uint64_t times = log_limiter_.Note("wrong password", now_us)) {
    log::Warn("wrong console password from={} times={}", request.client, times);
  }
  return AskForPassword();
}

}  // namespace jangada::server::console
