// When a client fetches a provider's token, keeps it, and gives up, in virtual time.
#include "client/tokens/token_keeper.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "client/tokens/call_token.h"
#include "tests/server/controller/fakes.h"

namespace jangada::client {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

/// The provider's tokens last 100 s, and are "t1", "t2" and so on.
class TokenKeeperTest : public testing::Test {
 protected:
  /// The token, or the failure, of a call that waits up to 10 s.
  std::string Get(const std::string& node = "a") {
    std::string answer;
    keeper_.Get(node, 10'000, [&answer](const Reply<const Bearer*>& reply) {
      answer = reply.ok()
                   ? reply.value()->text
                   : (reply.failure().retriable ? "retry: " : "final: ") + reply.error().message;
    });
    while (answer.empty()) loop_.RunFor(kSecondUs / 100);
    return answer;
  }

  void Refuse(const std::string& node = "a") {
    keeper_.OnRefused(node, keeper_.Newest()->serial, {ErrorCode::kPermissionDenied, "audience"});
  }

  void BeAccepted() {
    ASSERT_EQ(Get(), "t1");
    keeper_.OnAccepted();
  }

  /// Calls a node that refuses every token, until the end of `seconds` or a final failure.
  std::string CallInVain(int64_t seconds) {
    std::string answer;
    for (const int64_t end_us = loop_.NowUs() + seconds * kSecondUs; loop_.NowUs() < end_us;) {
      answer = Get();
      if (answer.starts_with("final")) break;
      if (!answer.starts_with("retry")) Refuse();
      loop_.RunFor(kSecondUs / 50);
    }
    return answer;
  }

  void Fetch(Callback<Result<AccessToken>> done) {
    ++fetches_;
    if (hangs_) return;
    Result<AccessToken> token =
        answer_.value_or(AccessToken{"t" + std::to_string(fetches_), 100'000});
    loop_.Post([done = std::move(done), token]() mutable { done(token); });
  }

  server::FakeExecutor loop_;
  int fetches_ = 0;
  int warnings_ = 0;
  bool hangs_ = false;
  std::optional<Result<AccessToken>> answer_;
  TokenKeeper keeper_{
      loop_,
      {.fetch = [this](Callback<Result<AccessToken>> done) { Fetch(std::move(done)); },
       .warn = [this](const std::string&) { ++warnings_; }}};
};

TEST_F(TokenKeeperTest, OneTokenServesAllNodesAndIsRenewedAtHalfOfItsLifeWithoutACall) {
  loop_.RunFor(1000 * kSecondUs);
  EXPECT_EQ(fetches_, 0);
  EXPECT_EQ(Get("a"), "t1");
  EXPECT_EQ(Get("b"), "t1");
  loop_.RunFor(49 * kSecondUs);
  EXPECT_EQ(fetches_, 1);
  loop_.RunFor(52 * kSecondUs);
  EXPECT_EQ(keeper_.Newest()->text, "t3");
}

TEST_F(TokenKeeperTest, ATokenIsKeptWhileTheProviderIsAwayAndCallsGoOnWhenItIsBack) {
  BeAccepted();
  answer_ = Error{ErrorCode::kUnavailable, "away"};
  loop_.RunFor(200 * kSecondUs);
  EXPECT_EQ(Get(), "t1");  // only a node knows that it has expired
  EXPECT_EQ(CallInVain(600), "retry: the client gets no token: away");
  EXPECT_LT(fetches_, 150);
  EXPECT_EQ(warnings_, 1);
  answer_ = AccessToken{"back", 100'000};
  loop_.RunFor(TokenKeeper::kLongestPauseUs);
  EXPECT_EQ(Get(), "back");
}

TEST_F(TokenKeeperTest, AHungProviderStopsNoCallThatHasAToken) {
  BeAccepted();
  hangs_ = true;
  loop_.RunFor(60 * kSecondUs);
  Refuse("a");
  EXPECT_EQ(Get("b"), "t1");
  EXPECT_EQ(Get("a"),
            "retry: the client got no new token in time, and the last one was refused: audience");
  EXPECT_EQ(fetches_, 2);
}

TEST_F(TokenKeeperTest, ANewClientIsToldAtOnceOfAWrongSecret) {
  answer_ = Error{ErrorCode::kPermissionDenied, "invalid_client"};
  EXPECT_EQ(Get(), "final: the client gets no token: invalid_client");
  loop_.RunFor(1000 * kSecondUs);
  EXPECT_EQ(fetches_, 1);
  for (int i = 0; i < 3000; ++i) {
    Get();
    loop_.RunFor(kSecondUs / 50);
  }
  EXPECT_LT(fetches_, 20);
}

TEST_F(TokenKeeperTest, ANewClientGivesUpAfterTwoRefusedTokensAndLaterTriesAgain) {
  EXPECT_EQ(CallInVain(1), "final: audience");
  EXPECT_EQ(fetches_, 2);
  loop_.RunFor(DenialWatch::kRestUs);
  EXPECT_EQ(Get(), "t3");
}

TEST_F(TokenKeeperTest, AnAcceptedClientOutlastsRefusalsForAWhileAtABoundedRate) {
  BeAccepted();
  EXPECT_FALSE(CallInVain(29).starts_with("final"));
  EXPECT_EQ(CallInVain(10), "final: audience");
  EXPECT_LT(fetches_, 15);
}

TEST_F(TokenKeeperTest, AnAcceptedClientOutlastsAProviderThatRefusesForAWhile) {
  BeAccepted();
  answer_ = Error{ErrorCode::kInvalidArgument, "404"};
  EXPECT_EQ(CallInVain(29), "retry: the client gets no token: 404");
  EXPECT_EQ(CallInVain(10), "final: the client gets no token: 404");
}

TEST_F(TokenKeeperTest, AnAcceptedClientWaitsForAFileThatKeepsItsExpiredToken) {
  BeAccepted();
  answer_ = AccessToken{"t1", 100'000};
  EXPECT_FALSE(CallInVain(600).starts_with("final"));
  EXPECT_LT(fetches_, 140);
}

TEST_F(TokenKeeperTest, TheRefusalOfAnEarlierTokenCostsNoFetch) {
  BeAccepted();
  loop_.RunFor(51 * kSecondUs);
  keeper_.OnRefused("a", 1, {ErrorCode::kPermissionDenied, "other groups"});
  EXPECT_EQ(Get(), "t2");
  EXPECT_EQ(fetches_, 2);
}

TEST_F(TokenKeeperTest, AStreamSendsEachLaterJwtOnce) {
  BeAccepted();
  CallToken stream(keeper_, 1);
  loop_.RunFor(51 * kSecondUs);
  EXPECT_EQ(stream.TakeRenewal(), "");  // "t2" is no JWT
  answer_ = AccessToken{"e30.e30.c2ln", 100'000};
  loop_.RunFor(51 * kSecondUs);
  EXPECT_EQ(stream.TakeRenewal(), "e30.e30.c2ln");
  EXPECT_FALSE(stream.HasRenewal());
}

}  // namespace
}  // namespace jangada::client
