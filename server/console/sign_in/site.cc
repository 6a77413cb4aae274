#include "server/console/sign_in/site.h"

#include <algorithm>

#include "base/invalid.h"
#include "server/console/access.h"
#include "server/console/sign_in/random_text.h"

namespace jangada::server::console {
namespace {

/// Whether the URL can stand in a header as it is.
bool IsPlainUrl(std::string_view url, std::string_view banned) {
  return (url.starts_with("https://") || url.starts_with("http://")) &&
         url.find_first_of(banned) == std::string_view::npos &&
         std::ranges::all_of(url, [](char c) { return c > ' ' && c <= '~'; });
}

/// The value of the first NAME=VALUE in a list.
std::string_view ValueInList(std::string_view list, std::string_view separators,
                             std::string_view name) {
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find_first_of(separators));
    if (item.starts_with(name) && item.substr(name.size()).starts_with('=')) {
      return item.substr(name.size() + 1);
    }
    list.remove_prefix(std::min(item.size() + 1, list.size()));
  }
  return {};
}

}  // namespace

Result<Site> Site::At(std::string url) {
  if (!IsPlainUrl(url, "?#;@\\")) {
    return Invalid("write https://HOST, and after it at most a port and a path");
  }
  TRY(http::CheckUrl(url));
  while (url.ends_with('/')) url.pop_back();
  return Site(std::move(url));
}

Result<Site> Site::Of(const HttpRequest& request) {
  const std::string host(request.header("host"));
  Result<Site> site = At((request.tls ? "https://" : "http://") + host);
  // A proxy that ends TLS hides the browser's scheme, and often its host.
  const bool is_hidden = !request.tls && CameThroughProxy(request);
  if (site.ok() && !is_hidden && host.find('/') == std::string::npos) return site;
  return Invalid(
      "The node cannot tell the address of its console. Open it over HTTPS or as localhost, or "
      "have the administrator set oidc.console_url to the proxy's https:// address.");
}

std::string Site::Path() const {
  const size_t slash = url_.find('/', url_.find("//") + 2);
  return slash == std::string::npos ? "/" : url_.substr(slash);
}

/// Cookies ignore ports, so the name tells the consoles of one host apart. With its prefix a
/// browser lets neither a page without TLS nor, for __Host-, a sibling domain set the cookie.
std::string Site::NameOf(Cookie cookie) const {
  const std::string prefix = !is_https() ? "" : Path() == "/" ? "__Host-" : "__Secure-";
  return prefix + (cookie == Cookie::kSession ? "jangada-session-" : "jangada-browser-") +
         Sha256Text(url_).substr(0, 8);
}

std::string Site::CookieIn(const HttpRequest& request, Cookie cookie) const {
  const std::string_view value = ValueInList(request.header("cookie"), ";, ", NameOf(cookie));
  return value.size() == kRandomTextBytes ? std::string(value) : "";
}

/// Lax, because the browser comes back from the provider's site.
std::string Site::SetCookie(Cookie cookie, const std::string& value) const {
  return "Set-Cookie: " + NameOf(cookie) + "=" + value + "; Path=" + Path() +
         "; HttpOnly; SameSite=Lax" + (is_https() ? "; Secure" : "") +
         (value.empty() ? "; Max-Age=0" : "");
}

std::string ParameterOf(const HttpRequest& request, std::string_view name) {
  return http::Unescape(ValueInList(request.query, "&", name));
}

Result<std::string> LinkTo(const std::string& endpoint, const http::Form& parameters) {
  if (!IsPlainUrl(endpoint, "#\\") || !http::CheckUrl(endpoint).ok()) {
    return Invalid("the identity provider's discovery document names no https:// page for this");
  }
  return endpoint + (endpoint.find('?') == std::string::npos ? "?" : "&") +
         http::Encode(parameters);
}

}  // namespace jangada::server::console
