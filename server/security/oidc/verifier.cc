#include "server/security/oidc/verifier.h"

#include <algorithm>
#include <deque>
#include <sstream>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/cut_text.h"
#include "base/oauth.h"
#include "base/printable.h"
#include "base/text.h"
#include "server/security/oidc/json_fields.h"
#include "server/security/user.h"

namespace jangada::server::security::oidc {
namespace {

constexpr size_t kMaxShownBytes = 200;
/// About the year 33,000: differences of such dates do not overflow, even in microseconds.
constexpr double kLastDateMs = 1e15;

std::string Shown(const std::string& text) {
  return "'" + Printable(CutText(text, kMaxShownBytes)) + "'";
}

Json DecodePart(std::string_view part) { return ParseJson(FromUrlSafeBase64(part).value_or("")); }

struct Jwt {
  Json header;
  Json claims;
};

Result<Jwt> ReadJwt(std::string_view token) {
  if (token.size() > oauth::kMaxTokenBytes) {
    return Grant::Refusal(
        "the token is longer than 64 KiB; have the provider put fewer groups in it");
  }
  if (oauth::IsBearerToken(token) && std::ranges::count(token, '.') == 2) {
    const size_t first = token.find('.');
    Jwt jwt{DecodePart(token.substr(0, first)),
            DecodePart(token.substr(first + 1, token.rfind('.') - first - 1))};
    if (jwt.header.is_object() && jwt.claims.is_object()) return jwt;
  }
  return Grant::Refusal("the token is no signed JWT; opaque and encrypted tokens are not accepted");
}

Status CheckHeader(const Json& header) {
  if (const std::string algorithm = TextIn(header, "alg"); !IsAcceptedAlgorithm(algorithm)) {
    return Grant::Refusal("the token's algorithm is " + Shown(algorithm) +
                          "; only RS, PS and ES with 256, 384 or 512 bits are accepted");
  }
  if (header.contains("crit")) return Grant::Refusal("the token needs extensions (crit)");
  // Providers sign notices of logouts and of other events with the same keys.
  const std::string type = LowerCase(TextIn(header, "typ"));  // RFC 7515, section 4.1.9
  if (type.ends_with("+jwt") && type != "at+jwt" && type != "application/at+jwt") {
    return Grant::Refusal("the token is of the type " + Shown(type) + "; send an access token");
  }
  return {};
}

/// Refuses what is signed like an access token, but does not entitle whoever holds it.
Status CheckIsBearerToken(const Json& claims) {
  // RFC 8705, section 3; RFC 9449, section 7.2.
  if (const auto key = claims.find("cnf"); key != claims.end() && !key->is_null()) {
    return Grant::Refusal(
        "the token is bound to a key or a certificate (cnf), which this node cannot check; have "
        "the provider issue a bearer token");
  }
  // RFC 8417. Such a notice need not have a type.
  if (const auto events = claims.find("events"); events != claims.end() && events->is_object()) {
    return Grant::Refusal(
        "the token is a notice of a logout or another event; send an access token");
  }
  return {};
}

struct FoundClaim {
  const Json* value = nullptr;  // null: there is none
  bool is_unreadable = false;   // the dots lead into a value that is no object
};

/// The claim of exactly that name, or else the one that its dots lead to. The names on the way may
/// have dots themselves, as "kubernetes.io" has.
FoundClaim FindClaim(const Json& claims, const std::string& name) {
  FoundClaim found;
  std::deque<std::pair<const Json*, std::string>> paths;  // an object, and what to find in it
  if (!name.empty()) paths.emplace_back(&claims, name);
  for (; !paths.empty(); paths.pop_front()) {
    const auto& [within, rest] = paths.front();
    if (const auto whole = within->find(rest); whole != within->end() && !whole->is_null()) {
      return {.value = &*whole};
    }
    for (size_t dot = rest.find('.'); dot != std::string::npos; dot = rest.find('.', dot + 1)) {
      const auto next = within->find(rest.substr(0, dot));
      if (next == within->end() || next->is_null()) continue;
      if (next->is_object()) {
        paths.emplace_back(&*next, rest.substr(dot + 1));
      } else {
        found.is_unreadable = true;
      }
    }
  }
  return found;
}

std::string NameIn(const Json& claims, const IssuerConfig& issuer) {
  const Json* name = FindClaim(claims, issuer.principal_claim).value;
  return name != nullptr && name->is_string() ? name->get<std::string>() : "";
}

std::optional<int64_t> DateMsIn(const Json& claims, const char* name) {
  const auto found = claims.find(name);
  if (found == claims.end() || !found->is_number()) return std::nullopt;
  return static_cast<int64_t>(std::clamp(found->get<double>() * 1000, 0.0, kLastDateMs));
}

Result<int64_t> ExpiryOf(const Json& claims, int64_t now_ms) {
  const std::optional<int64_t> expiry_ms = DateMsIn(claims, "exp");
  if (!expiry_ms) return Grant::Refusal("the token has no expiry (exp)");
  if (now_ms >= *expiry_ms) {
    return Grant::Refusal("the token has expired " + std::to_string((now_ms - *expiry_ms) / 1000) +
                          " s ago by this node's clock; get a new one");
  }
  for (const char* name : {"nbf", "iat"}) {
    if (!claims.contains(name)) continue;
    const int64_t early_ms = DateMsIn(claims, name).value_or(*expiry_ms + kClockSkewMs) - now_ms;
    if (early_ms <= kClockSkewMs) continue;
    return Grant::Refusal("the token is not valid yet: its " + std::string(name) + " is " +
                          std::to_string(early_ms / 1000) +
                          " s ahead; check the clocks of this node and of the provider");
  }
  return *expiry_ms;
}

Status CheckAudience(const Json& claims, const IssuerConfig& issuer) {
  const auto found = claims.find("aud");
  // Cognito's access tokens name the client in place of an audience.
  if (found == claims.end() && TextIn(claims, "token_use") == "access") {
    const std::string client = TextIn(claims, "client_id");
    if (!client.empty() && std::ranges::count(issuer.audience, client) > 0) return {};
    return Grant::Refusal("the token has no audience, and its client_id " + Shown(client) +
                          " is not in oidc.audience");
  }
  const auto named = found == claims.end() ? std::vector<std::string>() : TextsOf(*found);
  if (std::ranges::find_first_of(named, issuer.audience) != named.end()) return {};
  std::string list;
  for (const std::string& one : named) list += (list.empty() ? "" : ", ") + one;
  return Grant::Refusal("the token's audience is " + (list.empty() ? "missing" : Shown(list)) +
                        "; have the provider add " + Shown(issuer.audience.front()) +
                        ", or change oidc.audience");
}

/// Only an issuer without a prefix can spell such a name.
bool HasForeignPrefix(const std::string& name, const IssuerConfig& own,
                      std::span<const TrustedIssuer> issuers) {
  return own.prefix.empty() && std::ranges::any_of(issuers, [&name](const TrustedIssuer& other) {
           return !other.config->prefix.empty() && name.starts_with(other.config->prefix);
         });
}

Status CheckName(const std::string& name, const Json& claims, const IssuerConfig& issuer) {
  if (name.empty()) {
    return Grant::Refusal("the token has no text in the claim " + Shown(issuer.principal_claim) +
                          "; see oidc.principal_claim");
  }
  if (issuer.prefix.size() + name.size() > kMaxUserNameBytes || Printable(name) != name) {
    return Grant::Refusal("the token's name is too long, or has control characters");
  }
  // With many providers, users type their own address.
  const auto verified = claims.find("email_verified");
  if (issuer.principal_claim == "email" && verified != claims.end() && *verified != true &&
      *verified != "true") {
    return Grant::Refusal("the provider has not verified the token's email address");
  }
  return {};
}

bool IsTextOrListOfTexts(const Json& value) {
  return value.is_string() || (value.is_array() && std::ranges::all_of(value, [](const Json& item) {
                                 return item.is_string();
                               }));
}

/// Without its groups a token would escape the ACLs that deny them something. So one that has
/// groups which cannot be read is refused.
Result<std::vector<std::string>> GroupsIn(const Json& claims, const IssuerConfig& issuer) {
  const std::string& claim = issuer.groups_claim;
  const auto [listed, is_unreadable] = FindClaim(claims, claim);
  if (is_unreadable || (listed != nullptr && !IsTextOrListOfTexts(*listed))) {
    return Grant::Refusal("the token's claim " + Shown(claim) +
                          " is no text and no list of texts; have the provider send the names of "
                          "the groups, or change oidc.groups_claim");
  }
  if (listed == nullptr) {
    const auto elsewhere = claims.find("_claim_names");
    if ((elsewhere != claims.end() && elsewhere->contains(claim)) ||
        (claim == "groups" && claims.contains("hasgroups"))) {
      return Grant::Refusal(
          "the provider has left the groups out of the token, as Entra does beyond 200; have it "
          "send only those that are assigned to this application");
    }
    return std::vector<std::string>();
  }
  if (!listed->is_string() || (claim != "scope" && claim != "scp")) return TextsOf(*listed);
  std::vector<std::string> scopes;
  std::istringstream words(listed->get<std::string>());
  for (std::string word; words >> word;) scopes.push_back(word);
  return scopes;
}

Result<Grant> GrantOf(const Json& claims, const IssuerConfig& issuer,
                      std::span<const TrustedIssuer> issuers, int64_t now_ms) {
  Grant grant;
  TRY(CheckIsBearerToken(claims));
  TRY(CheckAudience(claims, issuer));
  TRY_ASSIGN(grant.expires_at_ms, ExpiryOf(claims, now_ms));
  grant.name = NameIn(claims, issuer);
  TRY(CheckName(grant.name, claims, issuer));
  if (HasForeignPrefix(grant.name, issuer, issuers)) {
    return Grant::Refusal("the token's name begins with the prefix of another issuer");
  }
  grant.principal = UserPrincipal(issuer.prefix + grant.name);
  TRY_ASSIGN(const std::vector<std::string> names, GroupsIn(claims, issuer));
  if (names.size() > kMaxGroups) return Grant::Refusal("the token has more than 2,000 groups");
  std::vector<std::string> groups;
  for (const std::string& name : names) {
    if (name.empty() || HasForeignPrefix(name, issuer, issuers)) continue;
    groups.push_back(std::string(kGroupType) + issuer.prefix + name);
  }
  std::ranges::sort(groups);
  groups.erase(std::unique(groups.begin(), groups.end()), groups.end());
  grant.groups = std::make_shared<const std::vector<std::string>>(std::move(groups));
  return grant;
}

/// Null: none of `keys` has signed it.
std::shared_ptr<const PublicKey> SignerOf(std::string_view token, const Json& header,
                                          const KeySet& keys) {
  const std::string id = TextIn(header, "kid");
  const std::string algorithm = TextIn(header, "alg");
  const auto signer = std::ranges::find_if(keys, [&](const auto& key) {
    return (id.empty() || key->id() == id) && key->Fits(algorithm) && key->HasSigned(token);
  });
  return signer == keys.end() ? nullptr : *signer;
}

}  // namespace

Verdict Verify(std::string_view token, std::span<const TrustedIssuer> issuers, int64_t now_ms) {
  const Result<Jwt> jwt = ReadJwt(token);
  if (!jwt.ok()) return {jwt.error()};
  const std::string named = TextIn(jwt->claims, "iss");
  const auto issuer = std::ranges::find_if(
      issuers, [&named](const TrustedIssuer& one) { return one.config->issuer == named; });
  if (issuer == issuers.end()) {
    return {Grant::Refusal("the token's issuer is " + Shown(named) +
                           ", which this node does not trust; its oidc.issuer is " +
                           Shown(issuers.empty() ? "" : issuers.front().config->issuer))};
  }
  const IssuerConfig& config = *issuer->config;
  std::string claimed = CutText(config.prefix + NameIn(jwt->claims, config), kMaxUserNameBytes);
  if (const Status header = CheckHeader(jwt->header); !header.ok()) {
    return {header.error(), std::move(claimed)};
  }
  if (const auto signer = SignerOf(token, jwt->header, *issuer->keys)) {
    Result<Grant> grant = GrantOf(jwt->claims, config, issuers, now_ms);
    if (grant.ok()) grant->key = signer;
    const bool is_early = DateMsIn(jwt->claims, "iat").value_or(0) - now_ms > kClockSkewMs;
    return {std::move(grant), std::move(claimed), std::nullopt, is_early};
  }
  const std::string id = TextIn(jwt->header, "kid");
  if (!id.empty() && std::ranges::count(*issuer->keys, id, &PublicKey::id) > 0) {
    return {Grant::Refusal("the token's signature is wrong"), std::move(claimed)};
  }
  return {Grant::Refusal("the provider does not publish the token's key " + Shown(id) +
                         ", or no longer does; get a new token"),
          std::move(claimed),
          Verdict::MissingKey{static_cast<size_t>(issuer - issuers.begin()), id}};
}

bool IsAddressedTo(std::span<const IssuerConfig> issuers, std::string_view token) {
  const Result<Jwt> jwt = ReadJwt(token);
  return jwt.ok() && std::ranges::any_of(issuers, [&jwt](const IssuerConfig& issuer) {
           return issuer.issuer == TextIn(jwt->claims, "iss") &&
                  CheckAudience(jwt->claims, issuer).ok();
         });
}

}  // namespace jangada::server::security::oidc
