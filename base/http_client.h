// One HTTP request to another service, by libcurl. It goes over TLS, or to loopback, and follows no
// redirect. `https_proxy` and `no_proxy` apply. It blocks; any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/url.h"

namespace jangada::http {

/// How a service is reached.
struct Settings {
  std::string ca_file = {};       // PEM; empty: the system's authorities
  std::string bearer_token = {};  // empty: none
  int64_t timeout_ms = 10'000;    // of the whole request
  /// Once it is true, the request fails within 0.1 s. Null: only the timeout ends it.
  const std::atomic<bool>* stop = nullptr;
};

struct Request {
  std::string url;
  std::optional<Form> form = {};  // makes it a POST
  std::string user = {};          // with `password`, for Basic authentication; empty: none
  std::string password = {};
};

struct Reply {
  int status = 0;
  std::string body;
};

/// A longer answer is an error.
inline constexpr size_t kMaxReplyBytes = 1 << 20;

/// Any status is a reply. kInvalidArgument: see CheckUrl. kUnavailable: no answer came.
Result<Reply> Send(const Request& request, const Settings& settings);

/// kInvalidArgument unless `url` is https, or http at a loopback address, and has no password.
Status CheckUrl(const std::string& url);

}  // namespace jangada::http
