// Secrets and digests as text that fits a URL and a cookie. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/base64.h"
#include "server/security/crypto.h"

namespace jangada::server::console {

/// Of what the next two return: 256 bits.
inline constexpr size_t kRandomTextBytes = 43;

inline std::string RandomText() { return UrlSafeBase64(security::RandomBytes(32)); }

inline std::string Sha256Text(std::string_view bytes) {
  return UrlSafeBase64(security::Digest(security::ScramMechanism::kSha256, bytes));
}

}  // namespace jangada::server::console
