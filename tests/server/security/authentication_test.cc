// Users, SASL, tokens and the names of certificates, as pure functions of the state.
#include <gtest/gtest.h>

#include "base/base64.h"
#include "server/security/credentials.h"
#include "server/security/principal_mapper.h"
#include "server/security/sasl.h"
#include "server/security/token.h"

namespace jangada::server::security {
namespace {

using namespace std::string_literals;
using enum ScramMechanism;
using Mode = UserChange::Mode;

// The example of RFC 7677, section 3.
const std::string kSalt = "W22ZaJ0SNY7soEsUEjb6gQ==";
const std::string kClientNonce = "rOprNGfwEbeRWgbNEkqO";
const std::string kServerNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const std::string kFirst = "n,,n=user,r=" + kClientNonce;
const std::string kUnproved = "c=biws,r=" + kClientNonce + kServerNonce;
const std::string kFinal = kUnproved + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";

SecurityState With(const SecurityState& state, const UserChange& change, char key = 'k') {
  return state.WithUser(change, std::string(kTokenKeyBytes, key)).value();
}

ScramCredential Pencil(ScramMechanism mechanism) {
  return CredentialFromPassword(mechanism, "pencil", 4'096, *FromBase64(kSalt));
}

const SecurityState& State() {
  static const SecurityState state =
      With({}, {"user", Mode::kCreate, {Pencil(kSha512), Pencil(kSha256)}});
  return state;
}

Result<std::string> Scram(const std::vector<std::string>& messages,
                          ScramMechanism mechanism = kSha256) {
  SaslExchange exchange = SaslExchange::Scram(mechanism, kServerNonce);
  Result<std::string> reply = ""s;
  for (const std::string& message : messages) reply = exchange.Step(message, State());
  EXPECT_EQ(exchange.AuthenticatedUser().has_value(), reply.ok() && reply->starts_with("v="));
  return reply;
}

TEST(Scram, AnswersTheExampleOfTheRfc) {
  EXPECT_EQ(*Scram({kFirst}), "r=" + kClientNonce + kServerNonce + ",s=" + kSalt + ",i=4096");
  EXPECT_EQ(*Scram({kFirst, kFinal}), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

// The proofs and signatures of the next two tests were computed with Python's hashlib.
TEST(Scram, AnswersTheSameExampleWithSha512) {
  EXPECT_EQ(
      *Scram(
          {kFirst, kUnproved +
                       ",p=gMGXRcevScNtxZ6/"
                       "8lQYpGtnsNAc3mGcmNomv+xnoOMw+3R2xNJdMNnzMlTN8PPC6wdp6dybEmDYXYTxwnYPJQ=="},
          kSha512),
      "v=ZQnYEgWQMFmmsM8aQMF0nDDCy/AgCzkwk8CmMZYcMg0vSVlKDanekLtifDSeVGT4+5ZxXnJq199RVG2rR7N7Zw==");
}

TEST(Scram, TakesTheRepeatedNonceOfOlderLibrdkafkaButNoOther) {
  EXPECT_TRUE(Scram({kFirst, "c=biws,r=" + kClientNonce + kClientNonce + kServerNonce +
                                 ",p=1Y75+q7XaCGJj/r6vyQWwoNxSzV5ksS8xhp5Lqyriec="})
                  .ok());
  EXPECT_FALSE(
      Scram({kFirst, "c=biws,r=other,p=D5HCu0HgKA86fbz2EuLMOtNK5gtqo0UYsjBzXJl1oQM="}).ok());
}

TEST(Scram, AnUnknownUserLooksLikeAWrongPassword) {
  const std::string stranger = "n,,n=nobody,r=" + kClientNonce;
  EXPECT_EQ(*Scram({stranger}), *Scram({stranger}));
  EXPECT_NE(*Scram({stranger}), *Scram({"n,,n=another,r=" + kClientNonce}));
  const std::string wrong = kUnproved + ",p=" + Base64(std::string(32, '\0'));
  EXPECT_EQ(Scram({stranger, wrong}).error(), Scram({kFirst, wrong}).error());
  EXPECT_FALSE(Scram({kFirst, wrong, kFinal}).ok()) << "one attempt for each exchange";
}

TEST(Scram, RefusesWhatIsMalformed) {
  for (const char* first :
       {"", "n,,n=user", "n,,n=,r=x", "n,,n=user,r=", "n,,n=a=2,r=x", "n,,m=x,n=user,r=x",
        "p=tls-unique,,n=user,r=x", "n,a=admin,n=user,r=x", "n,,n=user,r=x,tokenauth=true"}) {
    EXPECT_FALSE(Scram({first}).ok()) << first;
  }
  for (const std::string& last : {""s, kUnproved, kUnproved + ",p=", kFinal + ",x=1", kFirst}) {
    EXPECT_FALSE(Scram({kFirst, last}).ok()) << last;
  }
  EXPECT_EQ(SaslExchange::Scram(kSha256, "s").ClaimedUser("y,a=a=2C=3D,n=a=2C=3D,r=x,e=1"), "a,=");
}

TEST(Scram, AUserWhoIsDeletedMidwayIsRefused) {
  SaslExchange exchange = SaslExchange::Scram(kSha256, kServerNonce);
  ASSERT_TRUE(exchange.Step(kFirst, State()).ok());
  EXPECT_FALSE(exchange.Step(kFinal, With(State(), {"user", Mode::kReplace})).ok());
}

TEST(Plain, IsCheckedAgainstEitherCredential) {
  for (const ScramMechanism gone : {kSha256, kSha512}) {
    const SecurityState state = With(State(), {.name = "user", .remove = {gone}});
    EXPECT_TRUE(SaslExchange::Plain().Step("user\0user\0pencil"s, state).ok());
  }
  const auto plain = [](const std::string& message) {
    return SaslExchange::Plain().Step(message, State());
  };
  EXPECT_TRUE(plain("\0user\0pencil"s).ok());
  EXPECT_EQ(plain("\0user\0pen"s).error(), plain("\0nobody\0pencil"s).error());
  for (const auto& message : {"admin\0user\0pencil"s, "user\0pencil"s, "\0user\0"s, "pencil"s}) {
    EXPECT_EQ(plain(message).error().message.find("pencil"), std::string::npos);
  }
  EXPECT_FALSE(VerifyPassword(State(), "user", "pencil\0"s).ok());
}

TEST(Users, APasswordThatIsChangedForOneMechanismEndsTheOldOne) {
  const auto set = [](const SecurityState& state, ScramMechanism mechanism) {
    return With(state, state.EndingOldPassword(
                           {.name = "user", .set = {CredentialFromPassword(mechanism, "pen")}}));
  };
  const SecurityState changed = set(State(), kSha512);
  EXPECT_FALSE(VerifyPassword(changed, "user", "pencil").ok());
  EXPECT_TRUE(VerifyPassword(changed, "user", "pen").ok());
  EXPECT_EQ(set(changed, kSha256).users[0]->credentials.size(), 2U) << "a script sets both in turn";
}

TEST(Users, ACredentialOfAMechanismThatIsNotOfferedCountsOnlyIfItIsTheOnlyOne) {
  const SecurityState stale =
      With(State(), {.name = "user", .set = {CredentialFromPassword(kSha512, "pen")}});
  EXPECT_FALSE(VerifyPassword(stale, "user", "pencil", kSha512).ok());
  EXPECT_TRUE(VerifyPassword(stale, "user", "pen", kSha512).ok());
  EXPECT_TRUE(
      VerifyPassword(With(stale, {.name = "user", .remove = {kSha512}}), "user", "pencil", kSha512)
          .ok());
}

TEST(Users, AChangeIsCheckedAgainstWhatExists) {
  const ScramCredential one = Pencil(kSha256);
  const auto code = [](const UserChange& change) {
    return State().WithUser(change, "").error().code;
  };
  EXPECT_EQ(code({"user", Mode::kCreate, {one}}), ErrorCode::kAlreadyExists);
  EXPECT_EQ(code({"bob", Mode::kReplace, {one}}), ErrorCode::kNotFound);
  EXPECT_EQ(code({.name = "bob", .remove = {kSha256}}), ErrorCode::kNotFound);
  EXPECT_EQ(code({"user", Mode::kMerge, {one}, {kSha256}}), ErrorCode::kInvalidArgument);
  EXPECT_EQ(With(State(), {"user", Mode::kMerge, {one}}).users[0]->credentials.size(), 2U);
  EXPECT_EQ(With(State(), {"user", Mode::kReplace, {one}}).users[0]->credentials.size(), 1U);
  EXPECT_TRUE(With(State(), {.name = "user", .remove = {kSha256, kSha512}}).users.empty());
  SecurityState full = State();
  full.users.resize(kMaxUsers, State().users[0]);
  EXPECT_FALSE(full.WithUser({"bob", Mode::kCreate, {one}}, "").ok());
  EXPECT_TRUE(full.WithUser({"user", Mode::kReplace, {one}}, "").ok());
}

TEST(Token, EndsWithItsTimeItsUserOrItsPassword) {
  const std::string token = IssueToken(State(), *State().users[0], 1'000);
  const ScramCredential again = CredentialFromPassword(kSha256, "pencil");
  EXPECT_EQ(*VerifyToken(With(State(), {"bob", Mode::kCreate, {again}}, 'x'), token, 999), "user");
  EXPECT_FALSE(VerifyToken(State(), token, 1'000).ok());
  SecurityState another_cluster = State();
  another_cluster.token_key[0] = 'x';
  for (const SecurityState& state :
       {With(State(), {"user", Mode::kReplace}), With(State(), {"user", Mode::kMerge, {again}}),
        another_cluster}) {
    EXPECT_EQ(VerifyToken(state, token, 0).error().code, ErrorCode::kPermissionDenied);
  }
  EXPECT_EQ(VerifyToken({}, token, 0).error().code, ErrorCode::kUnavailable) << "a node that lags";
  for (size_t i = 0; i < token.size(); ++i) {
    std::string changed = token;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(VerifyToken(State(), changed, 0).ok()) << i;
  }
}

TEST(Token, TheCacheAcceptsNothingThatVerifyingRefuses) {
  const auto state = std::make_shared<const SecurityState>(State());
  const auto without =
      std::make_shared<const SecurityState>(With(State(), {"user", Mode::kReplace}));
  const std::string token = IssueToken(State(), *State().users[0], 1'000);
  TokenCache cache;
  EXPECT_EQ(*cache.Verify(state, token, 0), "user");
  EXPECT_FALSE(cache.Verify(state, token, 1'000).ok());
  EXPECT_FALSE(cache.Verify(without, token, 0).ok());
  for (int i = 0; i < 10'000; ++i) EXPECT_FALSE(cache.Verify(state, std::to_string(i), 0).ok());
  EXPECT_EQ(*cache.Verify(state, token, 999), "user");
}

TEST(PrincipalMapper, TheFirstRuleThatMatchesTheWholeSubjectCounts) {
  const PrincipalMapper mapper = *PrincipalMapper::Parse(R"(RULE:^CN=(.*?),OU=apps.*$/$1/L,
      RULE:CN=([^,]*),O=a\/(.)/$1@$2\/\$/U , RULE:CN=([a-z]*?)/$1/)");
  EXPECT_EQ(mapper.Map("CN=Shop,OU=apps,O=x"), "shop");
  EXPECT_EQ(mapper.Map("CN=bob,O=a/b"), "BOB@B/$");
  EXPECT_EQ(mapper.Map("CN=bob"), "bob");
  EXPECT_EQ(mapper.Map("CN=bob,O=else"), std::nullopt);
  EXPECT_EQ(PrincipalMapper::Parse("RULE:x/y/,DEFAULT")->Map("CN=a"), "CN=a");
  for (const char* rule :
       {"default", "RULE:a/b", "RULE:(/b/", "RULE:a/$1/", "RULE:a/b/X", "RULE:(?=a)/b/"}) {
    EXPECT_TRUE(PrincipalMapper::Parse("DEFAULT,"s + rule).error().message.starts_with("rule 2 "));
  }
}

}  // namespace
}  // namespace jangada::server::security
