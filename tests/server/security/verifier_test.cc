// The verifier of providers' tokens, their keys, and the names that they may give.
#include "server/security/oidc/verifier.h"

#include <cjose/cjose.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "server/security/acl_set.h"
#include "server/security/oidc/grant_cache.h"
#include "server/security/oidc/token_names.h"
#include "server/security/sasl.h"

namespace jangada::server::security::oidc {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr int64_t kNow = 1'700'000'000;
constexpr int64_t kNowMs = kNow * 1000;

using Jwk = std::shared_ptr<cjose_jwk_t>;

Jwk Own(cjose_jwk_t* key) { return {key, cjose_jwk_release}; }
Jwk NewRsa(size_t bits) { return Own(cjose_jwk_create_RSA_random(bits, nullptr, 0, nullptr)); }
Jwk NewEc(cjose_jwk_ec_curve curve) { return Own(cjose_jwk_create_EC_random(curve, nullptr)); }
const Jwk& TheRsaKey() {
  static const Jwk key = NewRsa(2'048);
  return key;
}

json Published(const Jwk& key, const json& more = {{"kid", "k1"}}) {
  const std::unique_ptr<char, void (*)(void*)> text(cjose_jwk_to_json(key.get(), false, nullptr),
                                                    std::free);
  json jwk = json::parse(text.get());
  jwk.update(more);
  return jwk;
}
Result<KeySet> SetOf(const std::vector<json>& keys, const KeySet& earlier = {}) {
  return ReadKeySet(json{{"keys", keys}}.dump(), earlier);
}

std::string Signed(const Jwk& key, const json& header, const json& claims) {
  cjose_header_t* fields = cjose_header_new(nullptr);
  for (const auto& [name, value] : header.items()) {
    cjose_header_set(fields, name.c_str(), value.get<std::string>().c_str(), nullptr);
  }
  const std::string text = claims.dump();
  cjose_jws_t* token = cjose_jws_sign(
      key.get(), fields, reinterpret_cast<const uint8_t*>(text.data()), text.size(), nullptr);
  const char* compact = "";
  EXPECT_TRUE(cjose_jws_export(token, &compact, nullptr));
  std::string copy = compact;
  cjose_jws_release(token);
  cjose_header_release(fields);
  return copy;
}

std::string Part(const std::string& bytes) {
  std::string text = Base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

class VerifierTest : public testing::Test {
 protected:
  /// A change to null leaves a claim out.
  static json Claims(const json& changes = json::object()) {
    json claims = {
        {"iss", "https://id.example"}, {"aud", "jangada"}, {"sub", "alice"}, {"exp", kNow + 300}};
    claims.merge_patch(changes);
    return claims;
  }
  static std::string TokenWith(const json& changes = json::object()) {
    return Signed(TheRsaKey(), {{"alg", "RS256"}, {"kid", "k1"}}, Claims(changes));
  }
  Verdict Judge(const std::string& token, int64_t now_ms = kNowMs) const {
    const std::vector<TrustedIssuer> issuers = {{&issuer_, &keys_}, {&other_, &other_keys_}};
    return Verify(token, issuers, now_ms);
  }
  /// "accepted", or why not.
  std::string Outcome(const std::string& token, int64_t now_ms = kNowMs) const {
    const Verdict verdict = Judge(token, now_ms);
    return verdict.grant.ok() ? "accepted" : verdict.grant.error().message;
  }

  IssuerConfig issuer_{.issuer = "https://id.example", .audience = {"jangada", "kafka"}};
  IssuerConfig other_{.issuer = "https://k8s.example", .audience = {"jangada"}, .prefix = "k8s:"};
  KeySet keys_ = *SetOf({Published(TheRsaKey())});  // without `alg`, as Entra's
  const Jwk other_key_ = NewEc(CJOSE_JWK_EC_P_256);
  KeySet other_keys_ = *SetOf({Published(other_key_)});
};

TEST_F(VerifierTest, GivesPrincipalGroupsAndExpiry) {
  const Verdict verdict =
      Judge(TokenWith({{"groups", {"ops", "dev", "ops"}}, {"aud", {"x", "kafka"}}}));
  ASSERT_TRUE(verdict.grant.ok()) << verdict.grant.error().message;
  EXPECT_EQ(verdict.grant->principal, "User:oidc:alice");
  EXPECT_THAT(*verdict.grant->groups, ElementsAre("Group:oidc:dev", "Group:oidc:ops"));
  EXPECT_EQ(verdict.grant->expires_at_ms, kNowMs + 300'000);
}

TEST_F(VerifierTest, ASignatureThatIsNoBase64IsRefused) {
  const std::string token = TokenWith();
  for (const char* signature : {"A===", "A=", "AAAAA=", "AAAAA", "AA=", "AAAA==", "=", ""}) {
    EXPECT_NE(Outcome(token.substr(0, token.rfind('.') + 1) + signature), "accepted") << signature;
  }
}

TEST_F(VerifierTest, AcceptsEachOfItsAlgorithms) {
  for (const char* name : {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}) {
    EXPECT_EQ(Outcome(Signed(TheRsaKey(), {{"alg", name}}, Claims())), "accepted") << name;
  }
  for (const auto& [name, curve] : {std::pair{"ES256", CJOSE_JWK_EC_P_256},
                                    {"ES384", CJOSE_JWK_EC_P_384},
                                    {"ES512", CJOSE_JWK_EC_P_521}}) {
    const Jwk key = NewEc(curve);
    keys_ = *SetOf({Published(key)});
    EXPECT_EQ(Outcome(Signed(key, {{"alg", name}, {"kid", "k1"}}, Claims())), "accepted") << name;
  }
}

TEST_F(VerifierTest, TheAlgorithmIsNotTheTokensToChoose) {
  for (const char* name : {"none", "None", "", "EdDSA"}) {
    const std::string header = json{{"alg", name}, {"kid", "k1"}}.dump();
    EXPECT_THAT(Outcome(Part(header) + "." + Part(Claims().dump()) + "."), HasSubstr("algorithm"));
  }
  const std::string secret = Published(TheRsaKey()).dump();
  const Jwk hmac = Own(cjose_jwk_create_oct_spec(reinterpret_cast<const uint8_t*>(secret.data()),
                                                 secret.size(), nullptr));
  EXPECT_THAT(Outcome(Signed(hmac, {{"alg", "HS256"}, {"kid", "k1"}}, Claims())),
              HasSubstr("algorithm"));
  keys_ = *SetOf({Published(TheRsaKey(), {{"kid", "k1"}, {"alg", "PS256"}})});
  EXPECT_THAT(Outcome(TokenWith()), HasSubstr("signature is wrong"));
}

TEST_F(VerifierTest, AKeyServesOnlyItsIssuer) {
  const json header = {{"alg", "ES256"}, {"kid", "k1"}};
  EXPECT_THAT(Outcome(Signed(other_key_, header, Claims())), HasSubstr("signature is wrong"));
  const Verdict own = Judge(Signed(other_key_, header, Claims({{"iss", other_.issuer}})));
  EXPECT_EQ(own.grant->principal, "User:k8s:alice");
  EXPECT_THAT(Outcome(TokenWith({{"iss", "https://id.example/"}})), HasSubstr("does not trust"));
  EXPECT_THAT(Outcome(TokenWith({{"iss", nullptr}})), HasSubstr("does not trust"));
}

TEST_F(VerifierTest, AnUnknownKeyIsAskedForAndNotTakenFromTheToken) {
  const Jwk own = NewEc(CJOSE_JWK_EC_P_256);
  const Verdict verdict = Judge(
      Signed(own, {{"alg", "ES256"}, {"kid", "k2"}, {"jku", "https://else.example"}}, Claims()));
  ASSERT_FALSE(verdict.grant.ok());
  EXPECT_EQ(verdict.missing_key.value_or(Verdict::MissingKey{}).id, "k2");
  EXPECT_EQ(verdict.claimed_name, "oidc:alice");
}

TEST_F(VerifierTest, AudienceAndTimesAreRequired) {
  EXPECT_THAT(Outcome(TokenWith({{"aud", "account"}})), HasSubstr("audience is 'account'"));
  EXPECT_THAT(Outcome(TokenWith({{"aud", nullptr}})), HasSubstr("audience is missing"));
  EXPECT_THAT(Outcome(TokenWith({{"exp", nullptr}})), HasSubstr("no expiry"));
  EXPECT_THAT(Outcome(TokenWith({{"exp", "never"}})), HasSubstr("no expiry"));
  EXPECT_THAT(Outcome(TokenWith({{"exp", -1e300}})), HasSubstr("expired"));
  EXPECT_EQ(Outcome(TokenWith({{"exp", 1e300}})), "accepted");
  EXPECT_EQ(Outcome(TokenWith(), kNowMs + 299'999), "accepted");
  EXPECT_THAT(Outcome(TokenWith(), kNowMs + 300'000), HasSubstr("expired"));
  EXPECT_EQ(Outcome(TokenWith({{"nbf", kNow + 60}})), "accepted");
  EXPECT_THAT(Outcome(TokenWith({{"nbf", kNow + 61}})), HasSubstr("not valid yet"));
  EXPECT_THAT(Outcome(TokenWith({{"iat", kNow + 61}})), HasSubstr("not valid yet"));
  EXPECT_THAT(Outcome(TokenWith({{"nbf", "soon"}})), HasSubstr("not valid yet"));
}

TEST_F(VerifierTest, RefusesOtherKindsOfTokens) {
  const auto with = [this](const char* name, const char* value) {
    return Outcome(Signed(TheRsaKey(), {{"alg", "RS256"}, {name, value}}, Claims()));
  };
  EXPECT_EQ(with("typ", "at+jwt"), "accepted");
  EXPECT_THAT(with("typ", "logout+jwt"), HasSubstr("send an access token"));
  EXPECT_THAT(with("crit", "b64"), HasSubstr("crit"));
  EXPECT_THAT(Outcome("ya29.opaque"), HasSubstr("no signed JWT"));
  EXPECT_THAT(Outcome(std::string(70'000, 'a')), HasSubstr("64 KiB"));
  const std::string deep = R"({"iss":"https://id.example","sub":)" + std::string(20'000, '[') +
                           std::string(20'000, ']') + "}";
  EXPECT_NE(Outcome(Part(R"({"alg":"RS256"})") + "." + Part(deep) + ".AA"), "accepted");
}

TEST_F(VerifierTest, NoChangeOfWhatIsSignedIsAccepted) {
  const std::string good = TokenWith();
  for (size_t at = 0; at + 1 < good.size(); ++at) {  // the last letter has bits that mean nothing
    std::string bad = good;
    bad[at] = bad[at] == 'A' ? 'B' : 'A';
    ASSERT_NE(Outcome(bad), "accepted") << at;
    ASSERT_NE(Outcome(good.substr(0, at)), "accepted") << at;
  }
}

TEST_F(VerifierTest, ClaimsCanBeChosen) {
  issuer_.principal_claim = "email";
  issuer_.groups_claim = "realm_access.roles";
  const json claims = {{"email", "a@example.com"}, {"realm_access", {{"roles", {"ops"}}}}};
  const Verdict verdict = Judge(TokenWith(claims));
  EXPECT_EQ(verdict.grant->principal, "User:oidc:a@example.com");
  EXPECT_THAT(*verdict.grant->groups, ElementsAre("Group:oidc:ops"));
  EXPECT_THAT(Outcome(TokenWith({{"email", "a@example.com"}, {"email_verified", false}})),
              HasSubstr("not verified"));
  EXPECT_THAT(Outcome(TokenWith()), HasSubstr("no text in the claim 'email'"));
  EXPECT_THAT(Outcome(TokenWith({{"email", "a\nb"}})), HasSubstr("control characters"));

  issuer_ = {.issuer = issuer_.issuer,
             .audience = {"jangada"},
             .groups_claim = "https://a.example/groups"};
  EXPECT_THAT(*Judge(TokenWith({{"https://a.example/groups", "x y"}})).grant->groups,
              ElementsAre("Group:oidc:x y"));
  issuer_.groups_claim = "scope";
  EXPECT_THAT(*Judge(TokenWith({{"scope", "x y"}})).grant->groups,
              ElementsAre("Group:oidc:x", "Group:oidc:y"));
}

TEST_F(VerifierTest, ATokenWhoseGroupsWereLeftOutIsRefused) {
  const std::string token = TokenWith({{"_claim_names", {{"groups", "src1"}}}});
  EXPECT_THAT(Outcome(token), HasSubstr("left the groups out"));
  issuer_.groups_claim.clear();
  EXPECT_EQ(Outcome(token), "accepted");
}

TEST_F(VerifierTest, AnIssuerWithoutAPrefixCannotSpellAnothersNames) {
  issuer_.prefix.clear();
  EXPECT_THAT(Outcome(TokenWith({{"sub", "k8s:admin"}})), HasSubstr("prefix of another issuer"));
  EXPECT_THAT(*Judge(TokenWith({{"groups", {"k8s:ops", "ops"}}})).grant->groups,
              ElementsAre("Group:ops"));
}

TEST_F(VerifierTest, NoTokenPassesForSomebodyElse) {
  SecurityState state;
  state.users = {std::make_shared<User>(User{"bob", {}}),
                 std::make_shared<User>(User{"oidc:bob", {}})};
  const auto passes = [&](const std::string& subject) {
    const TokenNames names({issuer_}, {"User:root", "User:oidc:root"});
    return names.Check(*Judge(TokenWith({{"sub", subject}})).grant, state).ok();
  };
  EXPECT_TRUE(passes("root"));  // the configuration names it with its prefix
  EXPECT_FALSE(passes("bob"));
  issuer_.prefix.clear();
  EXPECT_TRUE(passes("bob"));
  for (const char* name : {"root", "ANONYMOUS", "*", "CN=node-1,OU=jangada-nodes", "CN=shop"}) {
    EXPECT_FALSE(passes(name)) << name;
  }
}

TEST_F(VerifierTest, AGrantEndsWithItsKey) {
  const Grant grant = *Judge(TokenWith()).grant;
  keys_ = *SetOf({Published(other_key_, {{"kid", "k2"}}), Published(TheRsaKey())}, keys_);
  EXPECT_TRUE(grant.CheckValid(kNowMs).ok());
  keys_ = *SetOf({Published(other_key_)}, keys_);  // another key under its id
  EXPECT_THAT(grant.CheckValid(kNowMs).error().message, HasSubstr("withdrawn"));
}

TEST(KeySetTest, TakesOnlyPublicKeysForSignatures) {
  const json good = Published(TheRsaKey());
  const std::vector<json> useless = {
      Published(NewRsa(1'024)),
      Published(TheRsaKey(), {{"use", "enc"}}),
      Published(TheRsaKey(), {{"alg", "RSA-OAEP"}}),
      Published(TheRsaKey(), {{"key_ops", {"encrypt"}}}),
      json{{"kty", "oct"}, {"k", "c2VjcmV0"}},
      json{{"kty", "EC"}, {"crv", "P-256"}, {"x", "AA"}, {"y", "AA"}},
      json{{"kty", "RSA"}, {"n", "!"}, {"e", "AQAB"}},
      json{{"kty", "RSA"}, {"n", "A==="}, {"e", "AQAB"}},
      json(7)};
  for (const json& key : useless) {
    EXPECT_FALSE(SetOf({key}).ok()) << key;
    EXPECT_EQ(SetOf({key, good})->size(), 1) << key;
  }
  EXPECT_FALSE(SetOf(std::vector<json>(kMaxKeys + 1, good)).ok());
  EXPECT_FALSE(ReadKeySet("<html>").ok());
  const KeySet keys = *SetOf({good, Published(NewEc(CJOSE_JWK_EC_P_384))});
  EXPECT_EQ(*ReadKeySet(WriteKeySet(keys), keys), keys);
}

TEST(GrantCacheTest, ForgetsWhatIsNotUsed) {
  GrantCache cache(100'000);
  const auto grant =
      std::make_shared<const Grant>(Grant{.groups = std::make_shared<std::vector<std::string>>()});
  const auto token = [](int number) { return std::string(1'000, 'x') + std::to_string(number); };
  for (int i = 0; i < 1'000; ++i) {
    cache.Put(token(i), grant);
    ASSERT_NE(cache.Find(token(0)), nullptr);
  }
  EXPECT_EQ(cache.Find(token(1)), nullptr);
  EXPECT_LT(grant.use_count(), 100);
}

TEST(GroupAclTest, GroupsAllowAndDenyHoweverManyThereAre) {
  const auto acl = [](const std::string& group, Permission permission) {
    return Acl{.resource_name = "t",
               .principal = "Group:oidc:" + group,
               .operation = Operation::kRead,
               .permission = permission};
  };
  const AclSet acls =
      AclSet().With(std::vector{acl("a", Permission::kAllow), acl("d", Permission::kDeny),
                                acl("z", Permission::kAllow)},
                    {});
  const auto decide = [&acls](std::string_view letters) {
    auto groups = std::make_shared<std::vector<std::string>>();
    for (const char letter : letters) groups->push_back(std::string("Group:oidc:") + letter);
    const Caller caller{.principal = "User:oidc:alice", .groups = groups};
    const AclSet::Verdict verdict = acls.Decide(caller, Operation::kRead, Resource::Topic("t"));
    EXPECT_EQ(acls.AllowsAny(caller, Operation::kRead, ResourceType::kTopic),
              verdict == AclSet::Verdict::kAllowed);
    return verdict;
  };
  for (const char* few_or_many : {"a", "abcef"})
    EXPECT_EQ(decide(few_or_many), AclSet::Verdict::kAllowed);
  for (const char* few_or_many : {"ad", "abcdz"})
    EXPECT_EQ(decide(few_or_many), AclSet::Verdict::kDenied);
  for (const char* few_or_many : {"", "bcefg"})
    EXPECT_EQ(decide(few_or_many), AclSet::Verdict::kUnmatched);
}

TEST(BearerMessageTest, ReadsWhatClientsSend) {
  EXPECT_EQ(ReadBearerMessage("n,,\1auth=Bearer t.k\1\1")->token, "t.k");
  const Result<BearerMessage> full =
      ReadBearerMessage("n,a=b=2Cc,\1host=h\1auth=bearer  t\1x=1\1\1");
  EXPECT_EQ(full->token, "t");
  EXPECT_EQ(full->authorization_id, "b,c");
  for (const char* bad : {"", "\1", "n,,", "n,,\1auth=Basic t\1\1", "p=x,,\1auth=Bearer t\1\1",
                          "n,x,\1auth=Bearer t\1\1"}) {
    EXPECT_FALSE(ReadBearerMessage(bad).ok()) << bad;
  }
}

}  // namespace
}  // namespace jangada::server::security::oidc
