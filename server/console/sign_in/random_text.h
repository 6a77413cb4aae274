// Secrets and digests as text that fits a URL and a cookie. Any thread.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/base64.h"
#include "server/security/crypto.h"

namespace jangada::server::console {

/// Base64url without padding (RFC 4648, section 5).
inline std::string UrlSafeText(std::string_view bytes) {
  std::string text = Base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

/// Of what the next two return: 256 bits.
inline constexpr size_t kRandomTextBytes = 43;

inline std::string RandomText() { return UrlSafeText(security::RandomBytes(32)); }

inline std::string Sha256Text(std::string_view bytes) {
  return UrlSafeText(security::Digest(security::ScramMechanism::kSha256, bytes));
}

}  // namespace jangada::server::console
