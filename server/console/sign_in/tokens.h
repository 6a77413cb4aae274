// What the console keeps of a token endpoint's answer. It reads claims but checks no signature: the
// answer came straight from the provider (OpenID Connect Core, section 3.1.3.7), and the node's
// verifier judges the bearer at every call. No error quotes a token. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/oauth.h"
#include "base/result.h"
#include "server/config/issuer_config.h"

namespace jangada::server::console {

struct Tokens {
  std::string bearer;         // the access token, or the ID token in its place
  std::string refresh_token;  // may be empty
  int64_t lifetime_ms = 0;    // of the bearer, by this machine's clock; not negative
};

/// The ID token is the bearer if the access token is no JWT, or if only the ID token is addressed
/// to a node that trusts `issuers`. kInvalidArgument: the answer holds no JWT, or a token that is
/// too long.
Result<Tokens> TokensOf(const oauth::TokenAnswer& answer, std::span<const IssuerConfig> issuers,
                        int64_t wall_now_ms);

/// kInvalidArgument unless `issuer` made the ID token for this client and this sign-in, and it has
/// not expired.
Status CheckIdToken(const std::string& id_token, const std::string& issuer,
                    const std::string& client_id, const std::string& nonce, int64_t wall_now_ms);

}  // namespace jangada::server::console
