// The accounts of a node, in virtual time: rates, bursts, sharing, bounds and what they report.
#include "server/quotas/throttle.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <string>
#include <vector>

#include "tests/server/quotas/load_quotas.h"

namespace jangada::server::quotas {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
constexpr int64_t kRate = 5'000'000;
constexpr Client kAlice{"User:alice", "app"};

class ThrottleTest : public ::testing::Test {
 protected:
  ThrottleTest() { LoadQuotas(throttle_, {{{""}, kRate, kRate}}); }

  int64_t Produce(int64_t bytes, const Client& client = kAlice) {
    return throttle_.Charge(Direction::kProduce, client, static_cast<size_t>(bytes), now_us_)
        .debt_us;
  }
  Balance FetchBalance() {
    return throttle_.BalanceOf(Direction::kFetch, kAlice, now_us_).value_or(Balance());
  }

  /// Greedy connections that each send `bytes` and then pause. What each has sent within 30 s.
  std::vector<int64_t> Race(size_t connections, int64_t bytes) {
    const int64_t end_us = now_us_ + 30 * kSecondUs;
    std::vector<int64_t> due_us(connections, now_us_);
    std::vector<int64_t> sent(connections);
    for (auto next = due_us.begin(); *next < end_us; next = std::ranges::min_element(due_us)) {
      now_us_ = *next;
      *next += std::max<int64_t>(Produce(bytes), 100);
      sent[static_cast<size_t>(next - due_us.begin())] += bytes;
    }
    return sent;
  }

  Throttle throttle_;
  int64_t now_us_ = 1000 * kSecondUs;
};

TEST_F(ThrottleTest, AReaderIsChargedTheGreaterOfTheBytesDeliveredAndDownloaded) {
  const auto download = [this](int64_t seconds) {
    return throttle_.ChargeDownload(kAlice, static_cast<size_t>(seconds * kRate), now_us_,
                                    kMaxFetchDebtUs);
  };
  const auto deliver = [this](int64_t seconds) {
    return throttle_
        .Charge(Direction::kFetch, kAlice, static_cast<size_t>(seconds * kRate), now_us_,
                kMaxFetchDebtUs)
        .charged;
  };
  EXPECT_TRUE(download(5));
  EXPECT_EQ(FetchBalance().debt_us, 4 * kSecondUs);  // one second was saved up
  EXPECT_FALSE(download(1));
  EXPECT_TRUE(deliver(3)) << "what is paid for passes any debt";
  EXPECT_FALSE(deliver(3));
  EXPECT_EQ(FetchBalance().debt_us, 4 * kSecondUs);
  now_us_ += 4 * kSecondUs;
  EXPECT_TRUE(deliver(3));
  EXPECT_EQ(FetchBalance().debt_us, kSecondUs);
}

TEST_F(ThrottleTest, AGreedyClientGetsItsRateAndOneBurst) {
  for (const int64_t bytes : {1'000, 16'000, 1'000'000}) {
    EXPECT_LE(std::abs(Race(1, bytes).at(0) - 31 * kRate), bytes) << bytes;
    now_us_ += 100 * kSecondUs;
  }
}

TEST_F(ThrottleTest, ConnectionsShareTheirQuotaEvenly) {
  for (const int64_t sent : Race(10, 100'000)) {
    EXPECT_LE(std::abs(sent - 31 * kRate / 10), 200'000);
  }
}

TEST_F(ThrottleTest, AClientWithinItsQuotaNeverPauses) {
  for (int i = 0; i < 1000; ++i, now_us_ += kSecondUs / 10) ASSERT_EQ(Produce(kRate / 10), 0);
  EXPECT_TRUE(throttle_.Stats(now_us_).throttled.empty());
}

TEST_F(ThrottleTest, UsersAndDirectionsHaveAccountsOfTheirOwn) {
  EXPECT_EQ(Produce(3 * kRate), 2 * kSecondUs);
  EXPECT_EQ(Produce(0, {"User:alice", "other"}), 2 * kSecondUs);
  EXPECT_EQ(Produce(kRate, {"User:bob", "app"}), 0);
  EXPECT_EQ(FetchBalance().debt_us, 0);
}

TEST_F(ThrottleTest, AClockThatIsReadOutOfOrderEarnsNothing) {
  EXPECT_EQ(Produce(3 * kRate), 2 * kSecondUs);
  now_us_ -= kSecondUs;
  EXPECT_EQ(Produce(0), 2 * kSecondUs);
  now_us_ += kSecondUs;
  EXPECT_EQ(Produce(0), 2 * kSecondUs);
}

TEST_F(ThrottleTest, ADebtIsBounded) {
  EXPECT_EQ(Produce(10'000 * kRate), kMaxDebtUs);
  now_us_ += kMaxDebtUs;
  EXPECT_EQ(Produce(0), 0);
}

TEST_F(ThrottleTest, ADebtIsPaidAtTheNewRateAndEndsWithTheQuota) {
  EXPECT_EQ(Produce(11 * kRate), 10 * kSecondUs);
  const uint64_t revision = throttle_.revision();
  LoadQuotas(throttle_, {{{"alice"}, 10 * kRate}});
  EXPECT_GT(throttle_.revision(), revision);
  EXPECT_EQ(Produce(0), kSecondUs);
  EXPECT_FALSE(throttle_.HasQuotas(Direction::kFetch));
  throttle_.Load(nullptr);
  EXPECT_EQ(Produce(100 * kRate), 0);
}

TEST_F(ThrottleTest, StatsFollowAQuotaThatIsRaisedOrDeleted) {
  EXPECT_EQ(Produce(201 * kRate), 200 * kSecondUs);
  LoadQuotas(throttle_, {{{"alice"}, 200 * kRate}, {{"bob"}, kRate}});
  const QuotaStats raised = throttle_.Stats(now_us_ + 3 * kSecondUs);
  ASSERT_EQ(raised.throttled.size(), 1U);
  EXPECT_EQ(raised.throttled[0].bytes_per_second, 200 * kRate);
  EXPECT_EQ(raised.throttled[0].ended_ago_us, 2 * kSecondUs);
  LoadQuotas(throttle_, {{{"bob"}, kRate}});
  EXPECT_TRUE(throttle_.Stats(now_us_).throttled.empty());
}

TEST_F(ThrottleTest, OtherChangesOfTheMetadataEndNoPause) {
  const auto quotas = std::make_shared<const QuotaSet>();
  throttle_.Load(quotas);
  const uint64_t revision = throttle_.revision();
  throttle_.Load(quotas);
  EXPECT_EQ(throttle_.revision(), revision);
}

TEST_F(ThrottleTest, TheLargestRateIsNoLimit) {
  LoadQuotas(throttle_, {{{""}, INT64_MAX, INT64_MAX}});
  EXPECT_EQ(Produce(1 << 30), 0);
  EXPECT_LE(FetchBalance().fetch_bytes, size_t{std::numeric_limits<int32_t>::max()});
  EXPECT_GT(FetchBalance().fetch_bytes, size_t{64} << 20);
}

TEST_F(ThrottleTest, AFetchShrinksWithTheCreditAndOnlyASmallOnePassesDeepInDebt) {
  const auto fetch = [this](size_t bytes) {
    return throttle_.Charge(Direction::kFetch, kAlice, bytes, now_us_, kMaxFetchDebtUs);
  };
  EXPECT_EQ(FetchBalance().fetch_bytes, size_t{kRate});
  EXPECT_TRUE(fetch(2 * kRate).charged);
  EXPECT_EQ(FetchBalance().fetch_bytes, size_t{kRate / 4});
  EXPECT_EQ(fetch(2 * kRate).earlier_debt_us, kSecondUs);
  EXPECT_EQ(FetchBalance().fetch_bytes, size_t{kRate / 20});
  const Receipt refused = fetch(kRate);
  EXPECT_FALSE(refused.charged);
  EXPECT_EQ(refused.debt_us, 3 * kSecondUs);
  int passed = 0;
  for (Receipt small; (small = fetch(kRate / 100)).charged; ++passed) ASSERT_EQ(small.debt_us, 0);
  EXPECT_EQ(passed, 25) << "small answers have a quarter of the quota";
  EXPECT_EQ(FetchBalance().debt_us, 3'250'000) << "and are charged";
}

TEST_F(ThrottleTest, BeyondTheTableNewClientIdsShareOneAccountUntilOthersRest) {
  LoadQuotas(throttle_, {{{std::nullopt, ""}, kRate}, {{std::nullopt, "named"}, kRate}});
  const auto as = [this](const std::string& id) { return Produce(kRate, {"User:alice", id}); };
  for (size_t i = 0; i < kMaxAccounts; ++i) ASSERT_EQ(as(std::to_string(i)), 0);
  EXPECT_EQ(as("a"), 0);
  EXPECT_EQ(as("b"), kSecondUs);
  EXPECT_EQ(Produce(kRate, {"User:bob", "c"}), 0) << "another user does not share it";
  EXPECT_EQ(as("named"), 0);
  EXPECT_EQ(as("0"), kSecondUs);
  now_us_ += kSecondUs;
  EXPECT_EQ(as("c"), 0);
  EXPECT_EQ(as("d"), 0);
  EXPECT_EQ(as("0"), kSecondUs) << "its debt was not forgotten";
}

TEST_F(ThrottleTest, StatsNameWhoWasThrottledInTheLastMinute) {
  Produce(2 * kRate, {"User:bob", ""});
  Produce(3 * kRate);
  now_us_ += kSecondUs;
  Produce(kRate);
  const QuotaStats stats = throttle_.Stats(now_us_);
  EXPECT_EQ(stats.totals.at(0).throttled_requests, 3u);
  EXPECT_EQ(stats.totals.at(0).throttled_us, 4 * kSecondUs);
  ASSERT_EQ(stats.throttled.size(), 2u);
  const ThrottledAccount& alice = stats.throttled.at(0);
  EXPECT_EQ(Describe(alice.account), "user=alice");
  EXPECT_EQ(alice.bytes, uint64_t{4 * kRate});
  EXPECT_EQ(alice.throttled_us, 3 * kSecondUs);
  EXPECT_EQ(alice.began_ago_us, kSecondUs);
  EXPECT_EQ(throttle_.Stats(now_us_ + kRememberedUs + kSecondUs).throttled.size(), 1u);
  for (size_t i = 0; i < kMaxNamedAccounts; ++i) Produce(2 * kRate, {std::to_string(i), ""});
  EXPECT_EQ(throttle_.Stats(now_us_).throttled.size(), kMaxNamedAccounts);
}

}  // namespace
}  // namespace jangada::server::quotas
