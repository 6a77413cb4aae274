#include "server/console/access.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/base64.h"

namespace jangada::server::console {
namespace {

using Headers = std::map<std::string, std::string>;

constexpr char kPassword[] = "open:sesame-12";
const Headers kRight = {{"authorization", "Basic YTpvcGVuOnNlc2FtZS0xMg=="}};  // a:open:sesame-12
const Headers kWrong = {{"authorization", "Basic YTpvcGVuOnNlc2FtZS0xMw=="}};  // a:open:sesame-13

Headers With(const std::string& password) {
  return {{"authorization", "Basic " + Base64("a:" + password)}};
}

HttpRequest Post(Headers headers, const std::string& client = "client") {
  headers.emplace("host", "localhost:8092");
  return {.method = "POST", .headers = headers, .client = client, .loopback_listener = true};
}

int StatusOf(Access& access, const HttpRequest& request, int64_t now_us = 0) {
  return access.Refusal(request, now_us).value_or(HttpAnswer()).status;
}

TEST(AccessTest, PasswordsOfUsersAreAskedForOnlyOverTlsOrLoopback) {
  Access access(Access::ClusterUsers{});
  HttpRequest request = Post({});
  EXPECT_EQ(StatusOf(access, request), 401);
  request.loopback_listener = false;
  EXPECT_EQ(StatusOf(access, request), 404);
  request.tls = true;
  EXPECT_EQ(StatusOf(access, request), 401);
  request = Post(kRight);
  EXPECT_EQ(StatusOf(access, request), 200);
  request.headers["origin"] = "https://site.test";
  EXPECT_EQ(StatusOf(access, request), 403);
}

TEST(AccessTest, OnlyAnEmptyPasswordSignsOutAndItOpensNothing) {
  Access by_password(kPassword);
  Access by_user(Access::ClusterUsers{});
  for (Access* access : {&by_password, &by_user}) {
    const auto ask = [access](const char* path, const Headers& headers) {
      HttpRequest request = Post(headers);
      request.path = path;
      return access->Refusal(request, 0).value_or(HttpAnswer());
    };
    EXPECT_EQ(ask("/sign-out", {}).status, 401);
    EXPECT_EQ(ask("/sign-out", kRight).status, 401);
    EXPECT_EQ(ask("/sign-out", With("")).status, 200);
    EXPECT_EQ(ask("/", With("")).status, 401);
    EXPECT_EQ(ask("/signed-in", With("")).body, "no");
    // The answer does not tell a right password from a wrong one.
    EXPECT_EQ(ask("/signed-in", kRight).body, "yes");
    EXPECT_EQ(ask("/signed-in", kWrong).body, "yes");
  }
}

TEST(AccessTest, WithoutAPasswordOnlyLoopbackNamesAreServed) {
  Access access("");
  for (const char* host :
       {"localhost", "LocalHost:1", "127.0.0.1", "127.9.0.1:80", "[::1]", "[::1]:8092"}) {
    EXPECT_EQ(StatusOf(access, Post({{"host", host}})), 200) << host;
  }
  for (const char* host :
       {"", ":", "80", "site.test", "127.0.0.1.site.test", "localhost.site.test:8092",
        "0.0.0.0:8092", "localhost:1, site.test:1"}) {
    EXPECT_EQ(StatusOf(access, Post({{"host", host}})), 403) << host;
  }
}

TEST(AccessTest, WithoutAPasswordAProxyIsRefused) {
  Access access("");
  EXPECT_EQ(StatusOf(access, Post({{"x-forwarded-for", "127.0.0.1"}})), 403);
}

TEST(AccessTest, BeyondLoopbackThereIsAConsoleOnlyWithAPassword) {
  HttpRequest request = Post(kRight);
  request.loopback_listener = false;
  Access without("");
  EXPECT_EQ(StatusOf(without, request), 404);
  Access with(kPassword);
  request.headers["host"] = "node.test";
  EXPECT_EQ(StatusOf(with, request), 200);
}

TEST(AccessTest, OtherOriginsMayLinkToTheConsoleButNotPostEvenWithThePassword) {
  for (const char* password : {"", kPassword}) {
    Access access(password);
    const auto status = [&access](const char* name, const char* value,
                                  const char* method = "POST") {
      HttpRequest request = Post(kRight);
      request.headers[name] = value;
      request.method = method;
      return StatusOf(access, request);
    };
    EXPECT_EQ(status("origin", "http://localhost:8092"), 200);
    EXPECT_EQ(status("origin", "http://localhost:3000"), 403);
    EXPECT_EQ(status("origin", "null"), 403);
    EXPECT_EQ(status("sec-fetch-site", "same-origin"), 200);
    EXPECT_EQ(status("sec-fetch-site", "same-site"), 403);
    EXPECT_EQ(status("sec-fetch-site", "cross-site"), 403);
    EXPECT_EQ(status("sec-fetch-site", "cross-site", "GET"), 200);
  }
}

TEST(AccessTest, OnlyTheWholePasswordIsAccepted) {
  Access access(kPassword);
  for (const char* header : {"", "Basic ", "Basic !!!!", "Basic Y", "Basic YTo=", "Basic YTpvcGVu",
                             "Basic YTpvcGVuOnNlc2FtZS0xMjM=", "Token YTpvcGVuOnNlc2FtZS0xMg=="}) {
    EXPECT_EQ(StatusOf(access, Post({{"authorization", header}})), 401) << header;
  }
  EXPECT_EQ(StatusOf(access, Post(kRight)), 200);
}

TEST(AccessTest, GuessingLocksOutOneAddressForOneWindow) {
  Access access(kPassword);
  for (int i = 0; i < Access::kMaxWrongPasswords; ++i) {
    EXPECT_EQ(StatusOf(access, Post({})), 401);  // a browser's first request is no guess
    EXPECT_EQ(StatusOf(access, Post(With("guess " + std::to_string(i)))), 401);
  }
  EXPECT_EQ(StatusOf(access, Post(kRight), Access::kWindowUs - 1), 429);
  EXPECT_EQ(StatusOf(access, Post(kRight, "another")), 200);
  EXPECT_EQ(StatusOf(access, Post(kRight), Access::kWindowUs), 200);
}

TEST(AccessTest, APageWithAnOldPasswordLocksNobodyOut) {
  Access access(kPassword);
  for (int i = 0; i < 100; ++i) ASSERT_EQ(StatusOf(access, Post(kWrong)), 401);
  EXPECT_EQ(StatusOf(access, Post(kRight)), 200);
}

TEST(AccessTest, APasswordThatEndsInASpaceWorksWithAndWithoutIt) {
  Access access("correct horse battery ");
  EXPECT_EQ(StatusOf(access, Post(With("correct horse battery "))), 200);
  EXPECT_EQ(StatusOf(access, Post(With("correct horse battery"))), 200);
  EXPECT_EQ(StatusOf(access, Post(With("correct horse batter"))), 401);
}

TEST(AccessTest, GuessesFromManyAddressesAreBoundedToo) {
  Access access(kPassword);
  for (size_t i = 0; i < Access::kMaxAddresses + Access::kMaxWrongPasswords; ++i) {
    ASSERT_EQ(StatusOf(access, Post(With(std::to_string(i)), std::to_string(i))), 401);
  }
  EXPECT_EQ(StatusOf(access, Post(kWrong, "one more")), 429);
}

}  // namespace
}  // namespace jangada::server::console
