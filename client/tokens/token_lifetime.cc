#include "client/tokens/token_lifetime.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "base/base64.h"
#include "base/text.h"

namespace jangada::client {
namespace {

/// In milliseconds since 1970; 0: the claim is missing.
struct TokenTimes {
  int64_t issued_ms = 0;
  int64_t expires_ms = 0;

  /// Positive if it is known.
  int64_t WholeMs() const { return issued_ms > 0 ? expires_ms - issued_ms : 0; }
};

int64_t TimeClaimMs(const nlohmann::json& claims, const char* name) {
  constexpr double kLatestSeconds = 1e12;
  const auto found = claims.find(name);
  if (found == claims.end() || !found->is_number()) return 0;
  return static_cast<int64_t>(std::clamp(found->get<double>(), 0.0, kLatestSeconds) * 1000);
}

/// No object: the token is no JWT.
nlohmann::json ClaimsOfJwt(std::string_view token) {
  if (std::ranges::count(token, '.') != 2) return {};
  return nlohmann::json::parse(FromUrlSafeBase64(SplitIntoViews(token, '.')[1]).value_or(""),
                               nullptr,
                               /*allow_exceptions=*/false);
}

std::optional<TokenTimes> TimesOfJwt(std::string_view token) {
  const nlohmann::json claims = ClaimsOfJwt(token);
  if (!claims.is_object()) return std::nullopt;
  return TokenTimes{.issued_ms = TimeClaimMs(claims, claims.contains("iat") ? "iat" : "nbf"),
                    .expires_ms = TimeClaimMs(claims, "exp")};
}

}  // namespace

bool IsJwt(std::string_view token) { return TimesOfJwt(token).has_value(); }

bool HaveSameIssuerAndAudience(std::string_view one, std::string_view other) {
  nlohmann::json ones = ClaimsOfJwt(one);
  nlohmann::json others = ClaimsOfJwt(other);
  return ones.is_object() && others.is_object() && ones["iss"] == others["iss"] &&
         ones["aud"] == others["aud"];
}

int64_t LifetimeOfFreshMs(std::string_view token, int64_t wall_now_ms) {
  const int64_t whole_ms = TimesOfJwt(token).value_or(TokenTimes()).WholeMs();
  return whole_ms > 0 ? whole_ms : LifetimeLeftMs(token, wall_now_ms);
}

int64_t LifetimeLeftMs(std::string_view token, int64_t wall_now_ms) {
  const TokenTimes times = TimesOfJwt(token).value_or(TokenTimes());
  const int64_t left_ms = times.expires_ms - wall_now_ms;
  const int64_t whole_ms = times.WholeMs();
  if (whole_ms > 0) return left_ms > 0 ? std::min(left_ms, whole_ms) : whole_ms;
  return left_ms > 0 ? left_ms : kAssumedLifetimeMs;
}

}  // namespace jangada::client
