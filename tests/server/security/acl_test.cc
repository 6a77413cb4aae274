// ACLs: Kafka's rules by example, and the sorted lists against a plain walk over all ACLs.
#include <gtest/gtest.h>

#include <ctime>
#include <iostream>
#include <set>

#include "base/random.h"
#include "server/security/security.h"
#include "server/security/security_state.h"

namespace jangada::server::security {
namespace {

using O = Operation;
using Verdict = AclSet::Verdict;

const Caller kAlice{"User:alice", "10.0.0.1"};

/// A name that ends in '+' is a prefix.
Acl Allow(std::string name, O operation, std::string principal = "User:alice",
          std::string host = "*") {
  const bool prefixed = name.ends_with('+');
  if (prefixed) name.pop_back();
  return {ResourceType::kTopic,
          prefixed ? PatternType::kPrefixed : PatternType::kLiteral,
          name,
          principal,
          host,
          operation,
          Permission::kAllow};
}

Acl Deny(std::string name, O operation, std::string principal = "User:alice") {
  Acl acl = Allow(std::move(name), operation, std::move(principal));
  acl.permission = Permission::kDeny;
  return acl;
}

AclSet SetOf(const std::vector<Acl>& acls) { return AclSet().With(acls, {}); }

bool May(O operation, const std::vector<Acl>& acls, const Caller& caller = kAlice) {
  return SetOf(acls).Decide(caller, operation, Resource::Topic("orders")) == Verdict::kAllowed;
}

TEST(Acl, OnlyAnAllowingAclImpliesDescribing) {
  for (const O given : {O::kRead, O::kWrite, O::kDelete, O::kAlter}) {
    EXPECT_TRUE(May(O::kDescribe, {Allow("orders", given), Deny("orders", given)}));
    EXPECT_FALSE(May(O::kDescribeConfigs, {Allow("orders", given)}));
    EXPECT_FALSE(May(given, {Allow("orders", O::kDescribe)}));
  }
  EXPECT_TRUE(May(O::kDescribeConfigs, {Allow("orders", O::kAlterConfigs)}));
  EXPECT_FALSE(May(O::kDescribe, {Allow("orders", O::kCreate), Allow("orders", O::kAlterConfigs)}));
}

TEST(Acl, TheWidestDenialBeatsTheNarrowestPermission) {
  EXPECT_FALSE(May(O::kRead, {Allow("orders", O::kRead), Deny("*", O::kAll, "User:*")}));
  EXPECT_TRUE(May(O::kRead, {Allow("ord+", O::kAll), Deny("ord", O::kAll), Deny("*+", O::kAll)}));
}

TEST(Acl, AnAddressMatchesHoweverItIsSpelled) {
  const Caller local{"User:alice", CanonicalHost("[::1%lo]")};
  EXPECT_TRUE(May(O::kRead, {Allow("*", O::kRead, "User:*", "0:0:0:0:0:0:0:1")}, local));
  EXPECT_TRUE(May(O::kRead, {Allow("*", O::kRead, "User:*", "::ffff:10.0.0.1")}));
  EXPECT_FALSE(May(O::kRead, {Allow("*", O::kRead, "User:*", "10.0.0.11")}));
}

TEST(Acl, ADenyForARangeMatchesTheAddressesInIt) {
  const auto denies = [](const char* range, const char* host) {
    Acl deny = Deny("orders", O::kAll);
    deny.host = range;
    return !May(O::kRead, {Allow("*", O::kRead), deny}, {"User:alice", host});
  };
  EXPECT_TRUE(denies("10.0.0.0/8", "10.255.0.1") && denies("10.1.2.3/23", "10.1.3.255"));
  EXPECT_TRUE(denies("0.0.0.0/0", "1.2.3.4") && denies("10.0.0.1/32", "10.0.0.1"));
  EXPECT_TRUE(denies("2001:db8::/33", "2001:db8:7fff::1") && denies("::1/128", "::1"));
  EXPECT_TRUE(denies("::ffff:10.0.0.0/104", "10.9.9.9"));
  EXPECT_FALSE(denies("10.0.0.0/8", "11.0.0.0") || denies("10.1.2.3/23", "10.1.4.0"));
  EXPECT_FALSE(denies("2001:db8::/33", "2001:db8:8000::") || denies("::/0", "10.0.0.1"));
  EXPECT_FALSE(denies("0.0.0.0/0", "::1") || denies("10.0.0.1/33", "10.0.0.1"));
  EXPECT_FALSE(denies("10.0.0.0/", "10.0.0.1") || denies("10.0.0.0/8x", "10.0.0.1"));
}

TEST(Acl, AStoredAllowForARangeGrantsNothingUntilItIsSetAgain) {
  const Acl stored = Allow("orders", O::kRead, "User:alice", "10.0.0.0/8");
  Acl again = stored;
  again.set_as_range = true;
  const auto verdict = [](const AclSet& set) {
    return set.Decide(kAlice, O::kRead, Resource::Topic("orders"));
  };
  EXPECT_EQ(verdict(SetOf({stored})), Verdict::kUnmatched);
  const AclSet renewed = SetOf({stored}).With({&again, 1}, {});
  EXPECT_EQ(verdict(renewed), Verdict::kAllowed);
  EXPECT_EQ(renewed.size(), 1U);
  EXPECT_EQ(verdict(renewed.With({&again, 1}, {&stored, 1})), Verdict::kAllowed);
  EXPECT_EQ(renewed.With({}, {&stored, 1}).size(), 0U);
}

TEST(Acl, AnyResourceIsAllowedUnlessDenialsCoverEveryPermission) {
  const auto any = [](const char* allowed, const char* denied) {
    return SetOf({Allow(allowed, O::kWrite), Deny(denied, O::kAll)})
        .AllowsAny(kAlice, O::kWrite, ResourceType::kTopic);
  };
  EXPECT_TRUE(any("*", "a+") && any("ab+", "ab") && any("ab+", "abc+") && any("ab", "a"));
  EXPECT_FALSE(any("ab", "*") || any("ab", "ab") || any("ab", "ab+") || any("ab+", "a+"));
  EXPECT_FALSE(SetOf({Allow("a", O::kRead)}).AllowsAny(kAlice, O::kWrite, ResourceType::kTopic));
}

TEST(Acl, OnlyAMatchFilterLooksThroughPatterns) {
  const AclSet set = SetOf({Allow("*", O::kAll, "User:*"), Allow("ab", O::kRead),
                            Allow("ab+", O::kRead), Allow("a+", O::kRead), Deny("abc+", O::kRead)});
  EXPECT_EQ(set.Find({.pattern_type = PatternType::kMatch, .resource_name = "ab"}).size(), 4U);
  EXPECT_EQ(set.Find({.resource_name = "ab"}).size(), 2U);
  EXPECT_EQ(set.Find({.pattern_type = PatternType::kLiteral, .resource_name = "ab"}).size(), 1U);
  EXPECT_EQ(set.Find({.principal = "User:*"}).size(), 1U);
  EXPECT_EQ(set.Find({.operation = O::kRead, .permission = Permission::kAllow}).size(), 3U);
  EXPECT_EQ(set.Find({.resource_type = ResourceType::kGroup}).size(), 0U);
}

Verdict ByWalking(const std::set<Acl>& acls, const std::string& topic) {
  Verdict verdict = Verdict::kNoAcl;
  for (const Acl& acl : acls) {
    if (!AclFilter{ResourceType::kTopic, PatternType::kMatch, topic}.Matches(acl)) continue;
    verdict = std::max(verdict, Verdict::kUnmatched);
    if (acl.principal == "User:bob" || acl.host == "10.0.0.2" || acl.operation == O::kWrite)
      continue;
    if (acl.permission == Permission::kDeny) return Verdict::kDenied;
    verdict = Verdict::kAllowed;
  }
  return verdict;
}

TEST(Acl, DecisionsEqualThoseOfAWalkWhileTheSetChanges) {
  Random random(1);
  const auto pick = [&random]<class T>(T first, auto... rest) {
    return std::array<T, 1 + sizeof...(rest)>{first,
                                              rest...}[random.Next() % (1 + sizeof...(rest))];
  };
  const auto name = [&] {
    std::string text;
    for (int left = pick(1, 2, 2, 3, 4); left > 0; --left) text += pick("a", "a", "b", "é", "*");
    return text;
  };
  std::map<Verdict, int> seen;
  std::set<Acl> model;
  AclSet set;
  for (int step = 0; step < 3'000; ++step) {
    const std::vector<Acl> add = {
        {pick(ResourceType::kTopic, ResourceType::kGroup),
         pick(PatternType::kLiteral, PatternType::kPrefixed), name(),
         pick("User:alice", "User:bob", "User:*"), pick("*", "10.0.0.1", "10.0.0.2"),
         pick(O::kRead, O::kWrite, O::kAll), pick(Permission::kAllow, Permission::kDeny)}};
    std::vector<Acl> remove;
    std::ranges::copy_if(model, std::back_inserter(remove),
                         [&](auto&) { return random.Next() % 60 == 0; });
    for (const Acl& acl : remove) model.erase(acl);
    model.insert(add[0]);
    set = set.With(add, remove);
    ASSERT_EQ(set.size(), model.size());
    for (int i = 0; i < 10; ++i) {
      const std::string topic = name();
      const Verdict verdict = set.Decide(kAlice, O::kRead, Resource::Topic(topic));
      ASSERT_EQ(verdict, ByWalking(model, topic)) << step << " " << topic;
      ++seen[verdict];
    }
  }
  EXPECT_EQ(seen.size(), 4U);
  EXPECT_EQ(set.With({}, set.Find({})).text_bytes(), 0U);
}

TEST(Acl, WhatIsInvalidOrTooMuchIsRefused) {
  Acl cluster = Allow("mine", O::kAlter);
  cluster.resource_type = ResourceType::kCluster;
  for (const Acl& acl : {cluster, Allow("", O::kRead), Allow("\xff", O::kRead), Allow("t", O::kAny),
                         Allow("t", O{99}), Allow("t", O::kRead, "alice")}) {
    EXPECT_FALSE(SecurityState().WithAcls({&acl, 1}, {}).ok()) << Describe(acl);
  }
  std::vector<Acl> many;
  for (size_t i = 0; i < kMaxAcls; ++i) many.push_back(Allow(std::to_string(i), O::kRead));
  const SecurityState full = SecurityState().WithAcls(many, {}).value();
  EXPECT_TRUE(full.WithAcls({many.data(), 1}, {}).ok()) << "it is there already";
  EXPECT_FALSE(full.WithAcls(std::vector{Allow("more", O::kRead)}, {}).ok());
  EXPECT_TRUE(full.FindAcls(std::vector<AclFilter>(1)).ok());
  EXPECT_FALSE(full.FindAcls(std::vector<AclFilter>(2)).ok());
}

/// Processor time. The ACLs are literals, prefixes, wildcards, and users of one topic, in equal
/// parts.
double NanosecondsPerDecision(int acl_count) {
  std::vector<Acl> acls;
  for (int i = 0; i < acl_count / 4; ++i) {
    const std::string n = std::to_string(i);
    for (const std::string& name : {"team" + n + ".orders", "team" + n + ".+", std::string("*"),
                                    std::string("team1.shared")}) {
      acls.push_back(Allow(name, O::kWrite, "User:app" + n));
    }
  }
  const auto security = Security::Open({.enforce_acls = true}).value();
  security->Load(std::make_shared<SecurityState>(SecurityState().WithAcls(acls, {}).value()));
  const Caller caller{"User:app1", "10.0.0.1"};
  constexpr int kRounds = 50'000;
  const std::clock_t began = std::clock();
  for (int i = 0; i < kRounds; ++i) {
    const Resource topic = Resource::Topic(i % 2 == 0 ? "team1.orders" : "team1.shared");
    CHECK(security->Authorize(caller, O::kWrite, topic, "Produce").ok());
  }
  return static_cast<double>(std::clock() - began) * 1e9 / CLOCKS_PER_SEC / kRounds;
}

TEST(Acl, TheCostOfADecisionHardlyGrowsWithTheirNumber) {
  const double few = NanosecondsPerDecision(100);
  const double many = NanosecondsPerDecision(10'000);
  std::cout << "ns a decision: " << few << " among 100 ACLs, " << many << " among 10,000\n";
  EXPECT_LT(many, 15 * few);
}

}  // namespace
}  // namespace jangada::server::security
