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
//
// It belongs to one thread, and has no clock of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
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

/// Makes a browser ask for a user and a password.
HttpAnswer AskForLogin(const std::string& sentence);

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
  struct ClusterUsers {};
  explicit Access(ClusterUsers) : uses_cluster_users_(true) {}

  bool uses_cluster_users() const { return uses_cluster_users_; }

  /// nullopt: the request may be served. The paths of rule 5 are answered here.
  std::optional<HttpAnswer> Refusal(const HttpRequest& request, int64_t now_us);

 private:
  std::optional<HttpAnswer> RequirePassword(const HttpRequest& request, int64_t now_us);

  const std::string password_;
  const bool uses_cluster_users_ = false;
  int64_t window_end_us_ = 0;
  std::map<std::string, std::set<std::string>>
      wrong_passwords_;  // digests in this window, by address
  LogRateLimiter log_limiter_;
};

}  // namespace jangada::server::console
