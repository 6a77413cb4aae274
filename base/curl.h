// What the two users of libcurl share: base/http_client.h, which blocks for one request, and
// storage/objects/http_loop.h, which runs many transfers on its own thread. Any thread.
#pragma once

#include <curl/curl.h>

#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/printable.h"
#include "base/system_authorities.h"

namespace jangada::curl {

template <auto kFree>
struct Free {
  void operator()(auto* handle) const { kFree(handle); }
};
using Easy = std::unique_ptr<CURL, Free<curl_easy_cleanup>>;
using Multi = std::unique_ptr<CURLM, Free<curl_multi_cleanup>>;

/// Call it before any other function of libcurl. Idempotent.
inline void StartLibrary() {
  static const CURLcode started = curl_global_init(CURL_GLOBAL_DEFAULT);
  CHECK(started == CURLE_OK);
}

/// The options of every request. `ca_file`: the only authorities to trust; empty: the system's.
inline void SetCommonOptions(CURL* easy, const std::string& ca_file) {
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy, CURLOPT_USERAGENT, "jangada");
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  // A lookup of a name that hangs is left to end by itself, so that the timeout holds.
  curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
  if (!ca_file.empty()) {
    curl_easy_setopt(easy, CURLOPT_CAINFO, ca_file.c_str());
    curl_easy_setopt(easy, CURLOPT_CAPATH, nullptr);
    return;
  }
  const SystemAuthorities system = FindSystemAuthorities();
  curl_easy_setopt(easy, CURLOPT_CAINFO, system.file.empty() ? nullptr : system.file.c_str());
  curl_easy_setopt(easy, CURLOPT_CAPATH, system.folder.c_str());
}

/// Why a transfer failed, fit for a log. `detail` is the text of CURLOPT_ERRORBUFFER. It is left
/// out if it may quote a proxy's URL with its password.
inline std::string CauseOf(CURLcode outcome, std::string_view detail) {
  const bool is_safe = !detail.empty() && detail.find('@') == std::string_view::npos;
  return Printable(is_safe ? detail : curl_easy_strerror(outcome));
}

}  // namespace jangada::curl
