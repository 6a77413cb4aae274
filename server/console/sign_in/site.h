// Site: the address at which a browser reaches the console, and the cookies that belong to it. Also
// the parts of URLs that a sign-in needs. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/http_client.h"
#include "base/result.h"
#include "server/monitoring/http_server.h"

namespace jangada::server::console {

class Site {
 public:
  enum class Cookie : uint8_t {
    kBrowser,  // a secret that ties a `state` to the browser
    kSession,
  };

  /// kInvalidArgument: `url` is neither https nor loopback, or has more than a host and a path.
  static Result<Site> At(std::string url);
  /// By the request's Host. kInvalidArgument: that does not tell where the browser is.
  static Result<Site> Of(const HttpRequest& request);

  /// `path` begins with a slash.
  std::string UrlOf(std::string_view path) const { return url_ + std::string(path); }
  /// Empty: the request has none.
  std::string CookieIn(const HttpRequest& request, Cookie cookie) const;
  /// A header. An empty `value` deletes the cookie; any other lasts until the browser is closed.
  std::string SetCookie(Cookie cookie, const std::string& value) const;

 private:
  explicit Site(std::string url) : url_(std::move(url)) {}

  bool is_https() const { return url_.starts_with("https:"); }
  std::string Path() const;
  std::string NameOf(Cookie cookie) const;

  std::string url_;  // without a slash at its end
};

/// The first value of a parameter of the query, decoded; empty: there is none.
std::string ParameterOf(const HttpRequest& request, std::string_view name);

/// An endpoint of the provider with more parameters, for a browser to visit. kInvalidArgument: it
/// is neither https nor loopback.
Result<std::string> LinkTo(const std::string& endpoint, const http::Form& parameters);

}  // namespace jangada::server::console
