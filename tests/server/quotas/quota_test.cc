// Which quota applies to a client, and what a change may be.
#include "server/quotas/quota.h"

#include <gtest/gtest.h>

#include <vector>

namespace jangada::server::quotas {
namespace {

constexpr std::nullopt_t kAbsent = std::nullopt;

QuotaSet Changed(const QuotaSet& set, const std::vector<Change>& changes) {
  return set.With(changes).value();
}

Match MatchOf(const QuotaSet& set, Direction direction, std::string_view user,
              std::string_view client_id) {
  return set.Find(direction, user, client_id).value_or(Match());
}

TEST(Quotas, TheMostSpecificAppliesInKafkasOrder) {
  const std::vector<std::pair<Entity, std::string>> order = {
      {{"alice", "app"}, "user=alice client-id=app"},
      {{"alice", ""}, "user=alice client-id=app"},
      {{"alice", kAbsent}, "user=alice"},
      {{"", "app"}, "user=alice client-id=app"},
      {{"", ""}, "user=alice client-id=app"},
      {{"", kAbsent}, "user=alice"},
      {{kAbsent, "app"}, "client-id=app"},
      {{kAbsent, ""}, "client-id=app"}};
  QuotaSet set = Changed({}, {{{"bob", kAbsent}, 99}, {{kAbsent, "other"}, 99}});
  int64_t rate = 0;
  for (const auto& [entity, account] : order) set = Changed(set, {{entity, ++rate}});
  rate = 0;
  for (const auto& [entity, account] : order) {
    const Match match = MatchOf(set, Direction::kProduce, "alice", "app");
    EXPECT_EQ(match.bytes_per_second, ++rate);
    EXPECT_EQ(Describe(Entity::Of(match.account)), account);
    set = Changed(set, {{entity, 0}});
  }
  EXPECT_FALSE(set.Find(Direction::kProduce, "alice", "app").has_value());
}

TEST(Quotas, EachDirectionFindsItsOwn) {
  const QuotaSet set = Changed({}, {{.entity = {"alice"}, .produce = 1}, {{""}, 2, 3}});
  EXPECT_EQ(MatchOf(set, Direction::kProduce, "alice", "").bytes_per_second, 1);
  EXPECT_EQ(MatchOf(set, Direction::kFetch, "alice", "").bytes_per_second, 3);
}

TEST(Quotas, NoClientIdEscapesTheDefault) {
  const std::string longest(kMaxNameBytes, 'x');
  const std::string too_long(30'000, 'x');
  const QuotaSet set = Changed({}, {{{kAbsent, ""}, 1}, {{kAbsent, longest}, 2}});
  EXPECT_EQ(MatchOf(set, Direction::kProduce, "alice", "").bytes_per_second, 1);
  const Match match = MatchOf(set, Direction::kProduce, "alice", too_long);
  EXPECT_EQ(match.bytes_per_second, 1);
  EXPECT_EQ(match.account.client_id, longest + "x");
}

TEST(Quotas, ARateThatIsNotNamedStaysAndTheLastTakesTheEntityAlong) {
  const Entity alice{"alice"};
  QuotaSet set = Changed({}, {{alice, 1, 2}});
  set = Changed(set, {{.entity = alice, .produce = 0}});
  EXPECT_EQ(set.rates.at(alice), (Rates{0, 2}));
  EXPECT_TRUE(Changed(set, {{.entity = alice, .fetch = 0}}).rates.empty());
}

TEST(Quotas, BadChangesAreRefused) {
  const std::vector<std::vector<Change>> bad = {{{{}, 1}},
                                                {{{"alice"}, -1}},
                                                {{{"alice"}, 1, -1}},
                                                {{{"\xff"}, 1}},
                                                {{{kAbsent, std::string(256, 'x')}, 1}},
                                                {{{"alice"}, 1}, {{"alice"}, 2}}};
  for (const std::vector<Change>& changes : bad) {
    const Result<QuotaSet> set = QuotaSet().With(changes);
    ASSERT_FALSE(set.ok());
    EXPECT_EQ(set.error().code, ErrorCode::kInvalidArgument);
  }
}

TEST(Quotas, AFullSetTakesOneMoreOnlyInExchange) {
  std::vector<Change> changes(kMaxQuotas);
  for (size_t i = 0; i < kMaxQuotas; ++i) changes[i] = {{std::to_string(i)}, 1};
  const QuotaSet full = Changed({}, changes);
  changes = {{{"one more"}, 1}};
  EXPECT_EQ(full.With(changes).error().code, ErrorCode::kFailedPrecondition);
  changes.push_back({{"0"}, 0});
  EXPECT_TRUE(full.With(changes).ok());
}

}  // namespace
}  // namespace jangada::server::quotas
