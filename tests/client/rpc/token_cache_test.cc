#include "client/rpc/token_cache.h"

#include <gtest/gtest.h>

#include <deque>
#include <vector>

#include "tests/server/controller/fakes.h"

namespace jangada::client {
namespace {

using Answers = std::vector<std::string>;

class TokenCacheTest : public testing::Test {
 protected:
  void Get(const std::string& node = "a") {
    cache_.Get(node, 500, [this](const Reply<std::string>& reply) {
      answers_.push_back(reply.ok() ? reply.value() : ErrorCodeName(reply.failure().error.code));
      EXPECT_TRUE(reply.ok() || !reply.failure().fate_unknown);
    });
  }
  void Answer(const Reply<TokenCache::Token>& reply) {
    ASSERT_EQ(logins_.size(), 1u);
    std::exchange(logins_, {}).front()(reply);
  }
  void Grant(const std::string& token) { Answer(TokenCache::Token{token, 100'000}); }

  server::FakeExecutor loop_;
  std::deque<Done<TokenCache::Token>> logins_;
  TokenCache cache_{loop_, [this](const std::string&, Done<TokenCache::Token> done) {
                      logins_.push_back(std::move(done));
                    }};
  Answers answers_;
};

TEST_F(TokenCacheTest, CallsShareOneLogin) {
  Get();
  Get();
  Grant("first");
  loop_.RunFor(49'000'000);
  Get();
  EXPECT_EQ(answers_, Answers(3, "first"));
  EXPECT_TRUE(logins_.empty());
}

TEST_F(TokenCacheTest, NoCallWaitsForARenewalOrFailsWithIt) {
  Get();
  Grant("first");
  loop_.RunFor(50'000'000);
  Get();
  Answer(Failure{.error = {ErrorCode::kThrottled, ""}, .retriable = true});
  Get();
  EXPECT_TRUE(logins_.empty());
  loop_.RunFor(TokenCache::kRenewalPauseUs);
  Get();
  Grant("second");
  Get();
  EXPECT_EQ(answers_, (Answers{"first", "first", "first", "first", "second"}));
}

TEST_F(TokenCacheTest, AnExpiredOrRejectedTokenIsNotSent) {
  Get();
  Grant("first");
  loop_.RunFor(95'000'000);
  Get();
  Grant("second");
  cache_.Forget("a");
  Get();
  Answer(Failure{.error = {ErrorCode::kTimeout, ""}, .fate_unknown = true, .retriable = true});
  EXPECT_EQ(answers_, (Answers{"first", "second", "TIMEOUT"}));
}

TEST_F(TokenCacheTest, ASlowRefusalIsRememberedForAllNodesAndForAWhile) {
  Get();
  loop_.RunFor(1'000'000);
  Answer(Failure{.error = {ErrorCode::kPermissionDenied, ""}});
  Get("b");
  EXPECT_TRUE(logins_.empty());
  loop_.RunFor(TokenCache::kRefusalUs);
  Get("b");
  Grant("first");
  EXPECT_EQ(answers_, (Answers{"UNAVAILABLE", "PERMISSION_DENIED", "first"}));
}

}  // namespace
}  // namespace jangada::client
