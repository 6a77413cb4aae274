// What an identity provider answers: its discovery document, its set of keys, and the reply of its
// token endpoint. Errors quote them and go into logs, so they must be printable.
#include <string>
#include <vector>

#include "base/check.h"
#include "base/oauth.h"
#include "base/printable.h"
#include "server/security/oidc/key_set.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace oidc = server::security::oidc;

constexpr const char* kIssuer = "https://id.example";

enum Kind : uint8_t { kDiscovery, kKeySet, kTokenAnswer, kKinds };

void CheckPrintable(const std::string& text) { CHECK_EQ(Printable(text), text); }

/// No key has signed the token, whatever its numbers are; and the saved copy gives the same keys.
void CheckKeySet(const std::string& json) {
  const Result<oidc::KeySet> keys = oidc::ReadKeySet(json);
  if (!keys.ok()) return CheckPrintable(keys.error().message);
  CHECK(oidc::ReadKeySet(oidc::WriteKeySet(*keys), *keys).value().size() == keys->size());
  const oidc::PublicKey& key = *keys->front();
  // The headers are {"alg":"RS256"} and {"alg":"ES256"}, and the claims {}.
  if (key.Fits("RS256")) CHECK(!key.HasSigned("eyJhbGciOiJSUzI1NiJ9.e30." + std::string(342, 'Q')));
  if (key.Fits("ES256")) CHECK(!key.HasSigned("eyJhbGciOiJFUzI1NiJ9.e30." + std::string(86, 'Q')));
}

void CheckTokenAnswer(const http::Reply& reply) {
  const Result<oauth::TokenAnswer> answer = oauth::ReadTokenAnswer(kIssuer, reply);
  if (!answer.ok()) return CheckPrintable(answer.error().message);
  CheckPrintable(answer->refusal);
  CHECK(answer->refusal.empty() == oauth::IsBearerToken(answer->access_token));
  CHECK_GE(answer->lifetime_ms, 0);
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  const uint8_t kind = input.Byte() % kKinds;
  if (kind == kKeySet) return CheckKeySet(std::string(input.Rest()));
  if (kind == kTokenAnswer) {
    const int status = 200 + 2 * input.Byte();
    return CheckTokenAnswer({.status = status, .body = std::string(input.Rest())});
  }
  const auto endpoints = oauth::ReadDiscoveryDocument(kIssuer, input.Rest());
  if (!endpoints.ok()) return CheckPrintable(endpoints.error().message);
  if (const Status usable = http::CheckUrl(endpoints->keys); !usable.ok()) {
    CheckPrintable(usable.error().message);
  }
}

std::vector<std::string> Seeds() {
  const std::string rsa = R"({"kty":"RSA","kid":"a","use":"sig","alg":"RS256","e":"AQAB","n":")" +
                          std::string(341, 'x') + R"(Q"})";
  // The point is the generator of P-256.
  const std::string curve = R"({"kty":"EC","crv":"P-256","key_ops":["verify"],)"
                            R"("x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",)"
                            R"("y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"})";
  std::vector<std::string> seeds = {
      Seed(kDiscovery, R"({"issuer":"https://id.example","jwks_uri":"http://[::1]:80/keys",)"
                       R"("token_endpoint":"https://id.example/token"})"),
      Seed(kTokenAnswer, Seed(0, R"({"access_token":"a.b.c","id_token":"d.e.f",)"
                                 R"("refresh_token":"r","expires_in":300})")),
      Seed(kTokenAnswer, Seed(0, R"({"access_token":"opaque","expires_in":"3600"})")),
      Seed(kTokenAnswer, Seed(100, R"({"error":"invalid_client","error_description":"a\nb"})"))};
  for (const std::string& key : {rsa, curve}) {
    const std::string json = R"({"keys":[)" + key + "]}";
    CHECK_MSG(oidc::ReadKeySet(json).ok(), json);
    seeds.push_back(Seed(kKeySet, json));
  }
  return seeds;
}

}  // namespace jangada::fuzz
