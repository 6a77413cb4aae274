// Access: which requests may use the console. It judges a request by its headers:
//
// 1. Without a password the console is served only by a loopback listener, and only to requests
//    that name a loopback host and came through no proxy. Another site can point its own name at
//    127.0.0.1 (DNS rebinding), but the browser then sends that name as Host.
// 2. With a password every request carries it (Basic authentication, RFC 7617), and wrong guesses
//    are limited by client address.
// 3. On a closed node every request carries a user of the cluster and its password, which JsonApi
//    checks. They must not cross a network in plaintext.
// 4. Only the console's own page, or a client that is no browser, may do more than GET and HEAD.
// 5. A browser has no call that forgets a password, but it replaces one: /sign-out accepts only a
//    request whose password is empty. /signed-in says whether a request carries a password.
// 6. With an identity provider, rule 3 asks for a password only at kPasswordPath. Other requests
//    may carry a token, a session's cookie or nothing: see sign_in.h.
//
// It belongs to one thread, and has no clock of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/log_rate_limiter.h"
#include "server/monitoring/http_server.h"

namespace jangada::server::console {

struct Credentials {
  std::string user;
  std::string password;  // empty: the request carries none

  /// To recognise the password without keeping it.
  std::string Digest() const;
};
Credentials CredentialsOf(const HttpRequest& request);

/// What follows "Bearer " in Authorization, unchecked; empty: the request carries no token.
std::string_view BearerOf(const HttpRequest& request);
/// Whether it has a header that proxies add.
bool CameThroughProxy(const HttpRequest& request);

/// Makes a browser ask for a user and a password.
HttpAnswer AskForLogin(const std::string& sentence);
/// Refuses a token or a session. A browser asks for nothing.
HttpAnswer AskForToken(const std::string& sentence);

/// It lies beside the page, so a browser sends the password with all of the page's requests.
inline constexpr char kPasswordPath[] = "/sign-in-with-password";

class Access {
 public:
  /// After so many different wrong passwords an address is refused for the rest of the window. A
  /// page that was left open with an old one thus locks nobody out.
  static constexpr int kMaxWrongPasswords = 10;
  static constexpr int64_t kWindowUs = 60'000'000;
  /// Addresses that are counted one by one; all further ones share one count.
  static constexpr size_t kMaxAddresses = 1024;

  /// Empty: no password.
  explicit Access(std::string password) : password_(std::move(password)) {}
  struct ClusterUsers {
    bool with_provider = false;
  };
  explicit Access(ClusterUsers users)
      : uses_cluster_users_(true), with_provider_(users.with_provider) {}

  bool uses_cluster_users() const { return uses_cluster_users_; }

  /// nullopt: the request may be served. The paths of rule 5 are answered here.
  std::optional<HttpAnswer> Refusal(const HttpRequest& request, int64_t now_us);

 private:
  std::optional<HttpAnswer> RequirePassword(const HttpRequest& request, int64_t now_us);

  const std::string password_;
  const bool uses_cluster_users_ = false;
  const bool with_provider_ = false;
  int64_t window_end_us_ = 0;
  std::map<std::string, std::set<std::string>>
      wrong_passwords_;  // digests in this window, by address
  LogRateLimiter log_limiter_;
};

}  // namespace jangada::server::console
