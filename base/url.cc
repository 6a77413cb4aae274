#include "base/url.h"

#include <algorithm>
#include <memory>

#include "base/check.h"
#include "base/curl.h"

namespace jangada::http {
namespace {

using CurlText = std::unique_ptr<char, curl::Free<curl_free>>;

}  // namespace

std::optional<Url> ParseUrl(std::string_view text) {
  curl::StartLibrary();
  const std::unique_ptr<CURLU, curl::Free<curl_url_cleanup>> url(curl_url());
  if (text.find('\0') != std::string_view::npos ||
      curl_url_set(url.get(), CURLUPART_URL, std::string(text).c_str(), 0) != CURLUE_OK) {
    return std::nullopt;
  }
  const auto part = [&url](CURLUPart which) -> std::string {
    char* value = nullptr;
    if (curl_url_get(url.get(), which, &value, CURLU_NO_DEFAULT_PORT) != CURLUE_OK) return "";
    return CurlText(value).get();
  };
  return Url{.scheme = part(CURLUPART_SCHEME),
             .host = part(CURLUPART_HOST),
             .port = part(CURLUPART_PORT),
             .path = part(CURLUPART_PATH),
             .has_credentials = !part(CURLUPART_USER).empty() || !part(CURLUPART_PASSWORD).empty()};
}

std::string Escape(std::string_view text) {
  if (text.empty()) return "";  // libcurl would look for a zero byte
  const CurlText escaped(curl_easy_escape(nullptr, text.data(), static_cast<int>(text.size())));
  CHECK(escaped != nullptr);
  return escaped.get();
}

std::string Unescape(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  int size = 0;
  const CurlText bytes(
      curl_easy_unescape(nullptr, spaced.c_str(), static_cast<int>(spaced.size()), &size));
  CHECK(bytes != nullptr);
  return {bytes.get(), static_cast<size_t>(size)};
}

std::string Encode(const Form& form) {
  std::string text;
  for (const auto& [name, value] : form) {
    if (!text.empty()) text += '&';
    text += Escape(name) + "=" + Escape(value);
  }
  return text;
}

}  // namespace jangada::http
