// The parts of the console's sign-in that need no provider: states, sessions, addresses and tokens.
// sign_in_test.py has the whole flow.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/console/sign_in/random_text.h"
#include "server/console/sign_in/session_table.h"
#include "server/console/sign_in/site.h"
#include "server/console/sign_in/states.h"
#include "server/console/sign_in/tokens.h"

namespace jangada::server::console {
namespace {

constexpr int64_t kStateUs = SignInStates::kLifetimeUs;

Tokens TokensOfSize(size_t bytes) { return {.bearer = std::string(bytes, 't')}; }
std::string JwtWith(const std::string& claims) { return "e30." + UrlSafeBase64(claims) + ".c2ln"; }

TEST(SignInStatesTest, AStateIsGoodOnceInItsBrowserAtItsNodeUntilItExpires) {
  SignInStates states;
  const std::string state = *states.Issue("hers", 0);
  const std::string late = *states.Issue("hers", 0);
  EXPECT_FALSE(states.Redeem(state, "his", 0).ok());
  EXPECT_FALSE(SignInStates().Redeem(state, "hers", 0).ok());
  for (size_t i = 0; i < state.size(); ++i) {
    std::string changed = state;
    changed[i] ^= 1;
    EXPECT_FALSE(states.Redeem(changed, "hers", 0).ok()) << i;
    EXPECT_FALSE(states.Redeem(state.substr(0, i), "hers", 0).ok()) << i;
  }
  EXPECT_TRUE(states.Redeem(state, "hers", kStateUs - 1).ok());
  EXPECT_FALSE(states.Redeem(state, "hers", kStateUs - 1).ok());
  EXPECT_FALSE(states.Redeem(late, "hers", kStateUs).ok());
  EXPECT_NE(states.NonceOf(state), states.VerifierOf(state));
  EXPECT_NE(states.VerifierOf(state), states.VerifierOf(late));
}

TEST(SignInStatesTest, AFloodIsBoundedAndNeitherSpoilsNorRevivesAState) {
  SignInStates states(/*max_blocks=*/2);
  const std::string waiting = *states.Issue("hers", 0);
  const std::string used = *states.Issue("hers", 0);
  ASSERT_TRUE(states.Redeem(used, "hers", 0).ok());
  for (size_t i = 2; i < 2 * SignInStates::kStatesPerBlock; ++i) {
    ASSERT_TRUE(states.Issue("his", 1).ok());
  }
  EXPECT_FALSE(states.Issue("his", 1).ok());
  EXPECT_TRUE(states.Redeem(waiting, "hers", 2).ok());
  EXPECT_FALSE(states.Redeem(used, "hers", 2).ok());
  // The second round drops a block that is not full.
  for (const int64_t now_us : {2 * kStateUs, 4 * kStateUs}) {
    EXPECT_TRUE(states.Redeem(*states.Issue("hers", now_us), "hers", now_us).ok());
  }
}

TEST(SessionTableTest, APrincipalPushesOutOnlyItsOwnLeastRecentlyUsedSession) {
  SessionTable table({.per_principal = 2});
  const std::string other = *table.Add("User:bob", {}, 0);
  const std::string first = *table.Add("User:eve", {}, 1);
  const std::string second = *table.Add("User:eve", {}, 2);
  table.Find(first, 3);
  ASSERT_TRUE(table.Add("User:eve", {}, 4).ok());
  EXPECT_NE(table.Find(other, 5), nullptr);
  EXPECT_NE(table.Find(first, 5), nullptr);
  EXPECT_EQ(table.Find(second, 5), nullptr);
}

TEST(SessionTableTest, AFullTableRefusesUntilSessionsAreIdle) {
  SessionTable table({.sessions = 2, .idle_us = 10});
  const std::string used = *table.Add("a", {}, 0);
  ASSERT_TRUE(table.Add("b", {}, 0).ok());
  EXPECT_FALSE(table.Add("c", {}, 9).ok());
  EXPECT_NE(table.Find(used, 9), nullptr);
  EXPECT_TRUE(table.Add("c", {}, 10).ok());
  EXPECT_NE(table.Find(used, 18), nullptr);
  EXPECT_EQ(table.Find(used, 28), nullptr);
}

TEST(SessionTableTest, BytesAreBoundedAlsoWhenTokensGrow) {
  SessionTable table({.bytes = 100});
  const std::string id = *table.Add("a", TokensOfSize(59), 0);
  EXPECT_FALSE(table.Add("b", TokensOfSize(40), 0).ok());
  EXPECT_FALSE(table.Renew(*table.Find(id, 0), TokensOfSize(100), 0));
  EXPECT_TRUE(table.Renew(*table.Find(id, 0), TokensOfSize(99), 0));
  EXPECT_FALSE(table.Add("b", {}, 0).ok());
  EXPECT_TRUE(table.Take(id).has_value());
  EXPECT_TRUE(table.Add("b", TokensOfSize(99), 0).ok());
}

TEST(SiteTest, WithoutTlsOnlyALoopbackHostWithoutAProxyTellsTheAddress) {
  const auto url = [](const char* host, bool tls, const char* header = "accept") {
    const auto site = Site::Of({.headers = {{"host", host}, {header, "x"}}, .tls = tls});
    return site.ok() ? site->UrlOf("/") : "";
  };
  EXPECT_EQ(url("localhost:1", false), "http://localhost:1/");
  EXPECT_EQ(url("[::1]:1", false), "http://[::1]:1/");
  EXPECT_EQ(url("node.test", true, "x-forwarded-for"), "https://node.test/");
  EXPECT_EQ(url("node.test", false), "");
  EXPECT_EQ(url("localhost:1", false, "x-forwarded-for"), "");
  for (const char* host : {"", "a/b", "a;b", "a@b", "a?b", "a, b"}) EXPECT_EQ(url(host, true), "");
}

TEST(SiteTest, ConsolesAtTwoPortsOfAHostHaveDifferentCookies) {
  const std::vector<Site> sites = {*Site::At("https://host:1"), *Site::At("https://host:2")};
  const std::vector<std::string> ids = {RandomText(), RandomText()};
  HttpRequest request;
  for (size_t i = 0; i < 2; ++i) {
    const std::string header = sites[i].SetCookie(Site::Cookie::kSession, ids[i]);
    request.headers["cookie"] +=
        header.substr(header.find(' '), header.find(';') - header.find(' ') + 1);
  }
  EXPECT_EQ(sites[0].CookieIn(request, Site::Cookie::kSession), ids[0]);
  EXPECT_EQ(sites[1].CookieIn(request, Site::Cookie::kSession), ids[1]);
  EXPECT_EQ(sites[1].CookieIn(request, Site::Cookie::kBrowser), "");
}

TEST(SiteTest, ParametersAreDecodedAndABrowserIsSentOnlyToASafeEndpoint) {
  const HttpRequest request{.query = "error_uri=1&error=a+b%2f%zz%4&error=2"};
  EXPECT_EQ(ParameterOf(request, "error"), "a b/%zz%4");
  EXPECT_EQ(ParameterOf(request, "err"), "");
  EXPECT_EQ(*LinkTo("https://p.test/a?p=1", {{"b", "c d"}}), "https://p.test/a?p=1&b=c%20d");
  for (const char* url : {"", "javascript:1", "http://p.test/", "https://p.test/\r\nA: b"}) {
    EXPECT_FALSE(LinkTo(url, {}).ok()) << url;
  }
}

TEST(ConsoleTokensTest, TheIdTokenMustNameTheIssuerTheClientAndTheNonce) {
  const auto fits = [](const char* claims) {
    return CheckIdToken(JwtWith(claims), "i", "c", "n", /*wall_now_ms=*/0).ok();
  };
  EXPECT_TRUE(fits(R"({"iss":"i","aud":"c","nonce":"n"})"));
  EXPECT_TRUE(fits(R"({"iss":"i","aud":["b","c"],"nonce":"n"})"));
  for (const char* claims :
       {R"({"iss":"j","aud":"c","nonce":"n"})", R"({"iss":"i","aud":["b"],"nonce":"n"})",
        R"({"iss":"i","nonce":"n"})", R"({"iss":"i","aud":"c"})", "[]", "{"}) {
    EXPECT_FALSE(fits(claims)) << claims;
  }
}

TEST(ConsoleTokensTest, TheLifetimeIsTheBearersAndTokensAreBounded) {
  oauth::TokenAnswer answer{.access_token = "a.b.c", .id_token = JwtWith(R"({"exp":5})")};
  EXPECT_EQ(TokensOf(answer, {}, 1000)->lifetime_ms, 4000);
  EXPECT_EQ(TokensOf(answer, {}, 9000)->lifetime_ms, 0);
  answer.refresh_token.assign(oauth::kMaxTokenBytes + 1, 'r');
  EXPECT_FALSE(TokensOf(answer, {}, 0).ok());
  EXPECT_FALSE(TokensOf({.access_token = "opaque"}, {}, 0).ok());
}

}  // namespace
}  // namespace jangada::server::console
