#include "server/console/sign_in/tokens.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "base/invalid.h"
#include "base/text.h"
#include "server/security/oidc/verifier.h"

namespace jangada::server::console {
namespace {

using nlohmann::json;

constexpr double kLongestLifetimeMs = 1e12;

/// No object: the token is no signed JWT.
json ClaimsOf(const std::string& token) {
  if (!oauth::IsBearerToken(token) || std::ranges::count(token, '.') != 2) return {};
  return json::parse(FromUrlSafeBase64(SplitIntoViews(token, '.')[1]).value_or(""), nullptr,
                     /*allow_exceptions=*/false);
}

bool IsText(const json& value, const std::string& text) {
  return value.is_string() && value.get_ref<const std::string&>() == text;
}

/// Negative once the token has expired, or if it has no expiry.
double MsLeftOf(json& claims, int64_t wall_now_ms) {
  const double expiry_ms = claims["exp"].is_number() ? claims["exp"].get<double>() * 1000 : 0;
  return expiry_ms - static_cast<double>(wall_now_ms);
}

}  // namespace

Result<Tokens> TokensOf(const oauth::TokenAnswer& answer, std::span<const IssuerConfig> issuers,
                        int64_t wall_now_ms) {
  if (answer.refresh_token.size() > oauth::kMaxTokenBytes) {
    return Invalid("the identity provider's refresh token is longer than 64 KiB");
  }
  // Some providers address their access tokens to their own APIs. One that is addressed to this
  // node is never passed over, whatever else is wrong with it: the ID token may lack its groups.
  const bool is_for_others = !security::oidc::IsAddressedTo(issuers, answer.access_token) &&
                             security::oidc::IsAddressedTo(issuers, answer.id_token);
  for (const std::string* token : {&answer.access_token, &answer.id_token}) {
    json claims = ClaimsOf(*token);
    if (!claims.is_object() || (is_for_others && token == &answer.access_token)) continue;
    const double left_ms = MsLeftOf(claims, wall_now_ms);
    return Tokens{
        .bearer = *token,
        .refresh_token = answer.refresh_token,
        .lifetime_ms = static_cast<int64_t>(std::clamp(left_ms, 0.0, kLongestLifetimeMs))};
  }
  return Invalid("the identity provider sent no token that is a signed JWT");
}

Status CheckIdToken(const std::string& id_token, const std::string& issuer,
                    const std::string& client_id, const std::string& nonce, int64_t wall_now_ms) {
  json claims = ClaimsOf(id_token);
  if (!claims.is_object()) {
    return Invalid("the identity provider sent no ID token that is a signed JWT of at most 64 KiB");
  }
  if (!IsText(claims["iss"], issuer)) return Invalid("the ID token names another issuer");
  const json& audience = claims["aud"];
  // A value that is no array is a range of itself alone.
  const auto is_client = [&client_id](const json& one) { return IsText(one, client_id); };
  if (std::none_of(audience.begin(), audience.end(), is_client) ||
      (claims.contains("azp") && !is_client(claims["azp"]))) {
    return Invalid("the ID token was made for another client");
  }
  if (!IsText(claims["nonce"], nonce)) {
    return Invalid("the ID token has the nonce of another sign-in");
  }
  if (MsLeftOf(claims, wall_now_ms) < -security::oidc::kClockSkewMs) {
    return Invalid("the ID token has expired; check the clocks of this node and of the provider");
  }
  return {};
}

}  // namespace jangada::server::console
