// How long a token lasts, by its own claims. A client reads them only to plan the renewal: it
// checks no signature, and the node decides whether a token has expired. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace jangada::client {

/// For a token that says nothing usable about its end.
inline constexpr int64_t kAssumedLifetimeMs = 60'000;

/// Whether the token has the form of a signed JWT.
bool IsJwt(std::string_view token);

/// Whether both are JWTs, and one can renew the other.
bool HaveSameIssuerAndAudience(std::string_view one, std::string_view other);

/// Of a token that was issued just now: from `iat` to `exp`, which needs no local clock.
int64_t LifetimeOfFreshMs(std::string_view token, int64_t wall_now_ms);

/// Of a token of unknown age: until `exp`, unless the local clock is outside the token's life.
int64_t LifetimeLeftMs(std::string_view token, int64_t wall_now_ms);

}  // namespace jangada::client
