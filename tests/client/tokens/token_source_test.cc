// Where a client's tokens come from, how long they are taken to last, and where they may go.
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <stdexcept>
#include <string>

#include "base/base64.h"
#include "client/tokens/token_lifetime.h"
#include "client/tokens/token_options.h"
#include "jangada/client.h"

namespace jangada::client {
namespace {

std::string JwtWith(const std::string& claims) { return "e30." + Base64(claims) + ".c2ln"; }

/// No test here gets a token, so nothing is dialed.
Error ErrorWith(const std::function<Result<AccessToken>()>& callback) {
  const auto client =
      Client::Make({.bootstrap = {"127.0.0.1:1"}, .security = {.token_callback = callback}});
  return (*client)->ListTopics(1000).error();
}

TEST(TokenLifetime, AWrongLocalClockNeitherStretchesNorEndsIt) {
  const std::string token = JwtWith(R"({"iat": 1000, "exp": 1300.5})");
  EXPECT_EQ(LifetimeLeftMs(token, 1'200'000), 100'500);
  for (const int64_t wrong_ms : {0, 9'000'000}) EXPECT_EQ(LifetimeLeftMs(token, wrong_ms), 300'500);
  EXPECT_EQ(LifetimeOfFreshMs(token, 1'300'000), 300'500);
  EXPECT_EQ(LifetimeOfFreshMs(JwtWith(R"({"exp": 1300})"), 1'200'000), 100'000);
}

TEST(TokenLifetime, OddClaimsGiveTheAssumedOne) {
  for (const char* claims : {R"({"exp": "soon"})", R"({"exp": -1e300, "iat": 1e300})", "[]", "{"}) {
    EXPECT_EQ(LifetimeLeftMs(JwtWith(claims), 5000), kAssumedLifetimeMs) << claims;
  }
  EXPECT_FALSE(IsJwt("an.opaque.token"));
}

TEST(TokenOptions, PlaintextIsOnlyForLoopback) {
  EXPECT_FALSE(*TokensNeedTls({}, {"127.0.0.2:1", "[::1]:1", "localhost:1"}));
  EXPECT_TRUE(*TokensNeedTls({.ca_file = "ca.crt"}, {"127.0.0.1:1"}));
  for (const char* other : {"192.0.2.1:1", "127.0.0.1.example.com:1", "dns:///localhost:1"}) {
    EXPECT_TRUE(*TokensNeedTls({}, {"127.0.0.1:1", other})) << other;
    EXPECT_FALSE(TokensNeedTls({.tls = false}, {"127.0.0.1:1", other}).ok()) << other;
  }
}

TEST(TokenOptions, MistakesAreRefusedWhenTheClientIsMade) {
  const auto refusal = [](const SecurityOptions& security) {
    return Client::Make({.security = security}).error().message;
  };
  EXPECT_TRUE(
      refusal({.user = "a", .password = "b", .token_file = "c"}).starts_with("give only one"));
  EXPECT_TRUE(refusal({.oidc = {.client_id = "a"}}).ends_with("give both"));
  EXPECT_TRUE(refusal({.oidc = {.client_id = "a", .client_secret = "b"}}).ends_with("give one"));
  EXPECT_TRUE(
      refusal({.oidc = {.issuer = "http://example.com", .client_id = "a", .client_secret = "b"}})
          .ends_with("only for loopback"));
  EXPECT_EQ(refusal({.token_file = "eyJ.secret"}).find("secret"), std::string::npos);
}

TEST(TokenCallback, ItsFailuresReachTheCallerWithoutWhatItReturned) {
  EXPECT_EQ(ErrorWith([] { return Result<AccessToken>(Error{ErrorCode::kNotFound, "no role"}); }),
            (Error{ErrorCode::kPermissionDenied, "the client gets no token: no role"}));
  const Error garbled = ErrorWith([] { return Result(AccessToken{"secret\r\nheader: 1"}); });
  EXPECT_EQ(garbled.code, ErrorCode::kPermissionDenied);
  const Error thrown =
      ErrorWith([]() -> Result<AccessToken> { throw std::runtime_error("secret"); });
  EXPECT_EQ(thrown.code, ErrorCode::kUnavailable);
  EXPECT_EQ((garbled.message + thrown.message).find("secret"), std::string::npos);
}

TEST(TokenCallback, AClientEndsWhileItHangs) {
  std::promise<void> release;
  const Error error = ErrorWith([released = release.get_future().share()] {
    released.wait();
    return Result(AccessToken{"late"});
  });
  EXPECT_EQ(error.code, ErrorCode::kUnavailable);
  release.set_value();
}

}  // namespace
}  // namespace jangada::client
