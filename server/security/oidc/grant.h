// Grant: what a provider's token has proved. A plain value; any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "server/security/caller.h"

namespace jangada::server::security::oidc {

class PublicKey;

inline int64_t SteadyMs() { return ClockUs(CLOCK_MONOTONIC) / 1000; }

struct Grant {
  std::string principal;  // "User:oidc:alice"
  std::string name;       // as the token has it: "alice"
  Groups groups;          // never null
  /// The verifier gives a date. Providers turns it into SteadyMs(), which no wrong clock moves.
  int64_t expires_at_ms = 0;
  /// The key that signed it. It is freed when the provider withdraws it.
  std::weak_ptr<const PublicKey> key;

  /// kPermissionDenied once the token has expired, or its key was withdrawn.
  Status CheckValid(int64_t now_ms) const {
    if (now_ms >= expires_at_ms) return Refusal("the token has expired; get a new one");
    if (key.expired())
      return Refusal("the provider has withdrawn the token's key; get a new token");
    return {};
  }

  static Error Refusal(const std::string& why) {
    return {ErrorCode::kPermissionDenied, "authentication failed: " + why};
  }
};

using GrantPtr = std::shared_ptr<const Grant>;

}  // namespace jangada::server::security::oidc
