// Tokens of identity providers, as a node verifies them and as the console and the client read
// them. The target signs fuzzed claims itself, so that they get past the signature.
#include <cjose/cjose.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "base/base64.h"
#include "base/check.h"
#include "base/printable.h"
#include "client/tokens/token_lifetime.h"
#include "server/console/sign_in/tokens.h"
#include "server/security/oidc/verifier.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace oidc = server::security::oidc;

constexpr int64_t kNowMs = 1'700'000'000'000;
constexpr const char* kIssuer = "https://id.example";
constexpr const char* kClaims =
    R"({"iss":"https://id.example","aud":["jangada"],"sub":"alice","exp":1700000300,)"
    R"("iat":1699999990,"nbf":1699999990,"nonce":"n","groups":["ops","dev"]})";

enum Kind : uint8_t { kWholeToken, kHeader, kSignedClaims, kKinds };

std::string Base64Url(std::string_view bytes) {
  std::string text = Base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

/// The same in every run, so that a saved input replays.
const cjose_jwk_t* SigningKey() {
  static const std::unique_ptr<cjose_jwk_t, bool (*)(cjose_jwk_t*)> key = [] {
    std::array<uint8_t, 32> secret{};
    secret.fill(7);
    cjose_jwk_ec_keyspec spec{.crv = CJOSE_JWK_EC_P_256};
    spec.d = secret.data();
    spec.dlen = secret.size();
    return std::unique_ptr<cjose_jwk_t, bool (*)(cjose_jwk_t*)>(
        cjose_jwk_create_EC_spec(&spec, nullptr), cjose_jwk_release);
  }();
  CHECK(key != nullptr);
  return key.get();
}

/// The signing key, and an RSA key that has signed nothing.
const oidc::KeySet& PublishedKeys() {
  static const oidc::KeySet keys = [] {
    const std::unique_ptr<char, void (*)(void*)> signing(
        cjose_jwk_to_json(SigningKey(), /*priv=*/false, nullptr), std::free);
    return oidc::ReadKeySet(R"({"keys":[{"kty":"RSA","kid":"rsa","e":"AQAB","n":")" +
                            Base64Url(std::string(256, '\xc5')) + R"("},)" + signing.get() + "]}")
        .value();
  }();
  return keys;
}

std::string Signed(std::string_view claims) {
  const std::unique_ptr<cjose_header_t, void (*)(cjose_header_t*)> header(cjose_header_new(nullptr),
                                                                          cjose_header_release);
  CHECK(cjose_header_set(header.get(), "alg", "ES256", nullptr));
  const std::unique_ptr<cjose_jws_t, void (*)(cjose_jws_t*)> token(
      cjose_jws_sign(SigningKey(), header.get(), reinterpret_cast<const uint8_t*>(claims.data()),
                     claims.size(), nullptr),
      cjose_jws_release);
  const char* text = "";
  CHECK(token != nullptr && cjose_jws_export(token.get(), &text, nullptr));
  return text;
}

/// Whether a node accepts the token. The issuers differ in the claims that they read.
bool IsAccepted(const std::string& token) {
  static const std::array<server::IssuerConfig, 3> configs = [] {
    std::array<server::IssuerConfig, 3> made;
    for (server::IssuerConfig& config : made) config.audience = {"jangada"};
    made[0].issuer = kIssuer;
    made[1].issuer = "mail";
    made[1].principal_claim = "email";
    made[1].groups_claim = "scope";
    made[1].prefix = "";
    made[2].issuer = "nested";
    made[2].groups_claim = "realm.roles";
    made[2].prefix = "nested:";
    return made;
  }();
  std::vector<oidc::TrustedIssuer> issuers;
  issuers.reserve(configs.size());
  for (const server::IssuerConfig& config : configs) issuers.push_back({&config, &PublishedKeys()});
  const oidc::Verdict verdict = oidc::Verify(token, issuers, kNowMs);
  if (!verdict.grant.ok()) {
    const std::string& cause = verdict.grant.error().message;  // it goes into the log
    CHECK_EQ(Printable(cause), cause);
    return false;
  }
  CHECK_GT(verdict.grant->expires_at_ms, kNowMs);
  CHECK_EQ(Printable(verdict.grant->principal), verdict.grant->principal);
  CHECK_LE(verdict.grant->groups->size(), oidc::kMaxGroups);
  return true;
}

void ReadWithoutVerifying(const std::string& token) {
  CHECK_GT(client::LifetimeOfFreshMs(token, kNowMs), 0);
  CHECK_GT(client::LifetimeLeftMs(token, kNowMs), 0);
  (void)server::console::CheckIdToken(token, kIssuer, "jangada", "n", kNowMs);
  oauth::TokenAnswer answer;
  answer.access_token = token;
  answer.id_token = token;
  std::array<server::IssuerConfig, 1> issuers;
  issuers[0].issuer = kIssuer;
  issuers[0].audience = {"jangada"};
  const auto kept = server::console::TokensOf(answer, issuers, kNowMs);
  if (kept.ok()) CHECK_GE(kept->lifetime_ms, 0);
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  const uint8_t kind = input.Byte() % kKinds;
  if (kind == kHeader) {
    const std::string signature(input.Byte() * size_t{2}, 's');
    CHECK(!IsAccepted(Base64Url(input.Rest()) + "." + Base64Url(kClaims) + "." +
                      Base64Url(signature)));
    return;
  }
  if (input.AtEnd()) return;
  const std::string token = kind == kWholeToken ? std::string(input.Rest()) : Signed(input.Rest());
  (void)IsAccepted(token);
  ReadWithoutVerifying(token);
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds = {
      Seed(kWholeToken, Signed(kClaims)),
      Seed(kWholeToken, Base64Url(R"({"alg":"ES256"})") + "." + Base64Url(kClaims) + ".A==="),
      Seed(kHeader, Seed(32, R"({"alg":"ES256","typ":"at+jwt"})")),
      Seed(kHeader, Seed(128, R"({"alg":"RS256","kid":"rsa"})")),
      Seed(kHeader, Seed(128, R"({"alg":"PS512","kid":"rsa","jku":"https://keys.example"})")),
      Seed(kHeader, Seed(0, R"({"alg":"none","crit":["b64"]})"))};
  for (
      const char* claims :
      {kClaims,
       R"({"iss":"mail","aud":"jangada","email":"a@b","email_verified":true,"exp":2e9,"scope":"a b"})",
       R"({"iss":"nested","aud":"jangada","sub":"bob","exp":2e9,"realm":{"roles":["a"]},)"
       R"("_claim_names":{"groups":"src"},"hasgroups":true})"}) {
    CHECK_MSG(IsAccepted(Signed(claims)), claims);
    seeds.push_back(Seed(kSignedClaims, claims));
  }
  return seeds;
}

}  // namespace jangada::fuzz
