// The verifier of identity providers' tokens (RFC 7519, RFC 8725): token, keys and time in,
// principal and expiry out. A token chooses among the issuers and keys that it is given, and
// nothing else: no key or address inside it is used. An error names the cause and never quotes the
// token. Pure; any thread. A verdict takes a signature's time, so Raft's threads must not ask for
// one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "server/config/issuer_config.h"
#include "server/security/oidc/grant.h"
#include "server/security/oidc/key_set.h"

namespace jangada::server::security::oidc {

/// A provider's clock may be so far ahead. An expiry has no such allowance.
inline constexpr int64_t kClockSkewMs = 60'000;
inline constexpr size_t kMaxGroups = 2'000;

struct TrustedIssuer {
  const IssuerConfig* config = nullptr;  // with "" for no prefix
  const KeySet* keys = nullptr;
};

struct Verdict {
  Result<Grant> grant;  // kPermissionDenied
  /// The name that the token claims, with its issuer's prefix; it may be false, or empty.
  std::string claimed_name = {};

  /// Newer keys of that issuer may change the verdict.
  struct MissingKey {
    size_t issuer = 0;
    std::string id;
  };
  std::optional<MissingKey> missing_key = {};
  /// The provider has issued it at a time that has not come yet, so one of the clocks is wrong.
  bool shows_wrong_clock = false;
};

Verdict Verify(std::string_view token, std::span<const TrustedIssuer> issuers, int64_t now_ms);

/// Whether the token names one of these issuers and one of that issuer's audiences. This proves
/// nothing, since no signature is checked; it serves to choose among a provider's tokens.
bool IsAddressedTo(std::span<const IssuerConfig> issuers, std::string_view token);

}  // namespace jangada::server::security::oidc
