// URLs and percent-encoding, by libcurl, so that a check reads a URL as a request will. Any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace jangada::http {

struct Url {
  std::string scheme;  // in lower case
  std::string host;    // an IPv6 address has its brackets
  std::string port;    // empty: the scheme's
  std::string path;
  bool has_credentials = false;
};

std::optional<Url> ParseUrl(std::string_view text);

/// Percent-encodes all but letters, digits and `-._~`.
std::string Escape(std::string_view text);
/// A plus stands for a space, as in a form. A percent sign without two digits stays as it is.
std::string Unescape(std::string_view text);

using Form = std::vector<std::pair<std::string, std::string>>;

/// "a=1&b=2", for a query or the body of a POST.
std::string Encode(const Form& form);

}  // namespace jangada::http
