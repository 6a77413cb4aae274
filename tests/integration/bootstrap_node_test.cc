// A client that was given one node goes on at the others when that node dies or hangs.
#include <gtest/gtest.h>

#include <regex>
#include <set>

#include "client/admin/auth.h"
#include "client/admin/cluster_config.h"
#include "client/admin/quotas.h"
#include "client/admin/security.h"
#include "client/admin/trash.h"
#include "client/consumer/group_member.h"
#include "jangada/transactional_producer.h"
#include "tests/integration/test_cluster.h"

namespace jangada::integration {
namespace {

using client::Client;

constexpr int64_t kMs = 30'000;

std::vector<std::string> SmallNodes() {
  return {"shards=1", "groups.partitions=1", "transactions.partitions=1"};
}

/// The error; empty: there is none.
template <class T>
std::string ErrorOf(const Result<T>& result) {
  return result.ok() ? "" : result.error().message;
}

struct NamedCall {
  std::string name;
  std::function<std::string(Client&)> error_of;
};

#define CLIENT_CALL(name, ...)                                               \
  NamedCall {                                                                \
    #name, [=](Client& client) { return ErrorOf(client.name(__VA_ARGS__)); } \
  }
#define SERVICE_CALL(service, call)                                                   \
  NamedCall {                                                                         \
    #call, [=](Client& client) { return ErrorOf(client::service{client, kMs}.call); } \
  }

/// In an order in which each can succeed. Node 2 lives, at `address_of_2`.
std::vector<NamedCall> PublicCalls(const std::string& address_of_2) {
  return {
      CLIENT_CALL(ListOffsets, {{.where = {"t", 0}, .at = client::OffsetQuery::At::kLatest}}, kMs),
      CLIENT_CALL(EndOffsets, "t", kMs),
      CLIENT_CALL(CreateTopic, {.name = "u", .assignment = {{2}}}, kMs),
      CLIENT_CALL(ListTopics, kMs),
      CLIENT_CALL(DescribeTopics, {"t"}, kMs),
      CLIENT_CALL(AlterTopicConfigs, "u", {.set = {{"retention.ms", "3600000"}}}, kMs),
      CLIENT_CALL(AlterQueueConfigs, "q", {.set = {{"share.delivery.count.limit", "3"}}}, kMs),
      CLIENT_CALL(CreatePartitions, "u", 2, kMs),
      CLIENT_CALL(DeleteTopic, "u", kMs),
      CLIENT_CALL(DeleteRecords, {"t", 0}, 0, kMs),
      CLIENT_CALL(CompactTopic, "t", {}, kMs),
      CLIENT_CALL(DescribeCluster, kMs),
      CLIENT_CALL(DescribePartitions, {"t"}, kMs),
      CLIENT_CALL(CommitOffsets, "g", {{.where = {"t", 0}, .offset = 0}}, kMs),
      CLIENT_CALL(CommittedOffsets, "g", kMs),
      CLIENT_CALL(ListGroups, kMs),
      CLIENT_CALL(DescribeGroup, "g", kMs),
      CLIENT_CALL(DeleteGroup, "g", kMs),
      CLIENT_CALL(ListTransactions, {}, kMs),
      CLIENT_CALL(DescribeTransaction, "open", kMs),
      CLIENT_CALL(AbortTransaction, "open", std::nullopt, kMs),
      CLIENT_CALL(GetLogLevel, 0, kMs),
      CLIENT_CALL(SetLogLevel, 2, "info", kMs),
      CLIENT_CALL(DescribeConfig, 3, kMs),
      CLIENT_CALL(IsServing, address_of_2, kMs),
      CLIENT_CALL(FinalizeUpgrade, kMs),
      CLIENT_CALL(TransferLeadership, {"t", 0}, 3, kMs),
      CLIENT_CALL(MovePartition, {"t", 0}, {3, 2}, kMs),
      CLIENT_CALL(AddNode, 9, kMs),
      CLIENT_CALL(RemoveNode, 9, kMs),
  };
}

std::string CommitATransaction(Client& client) {
  const auto producer = client::TransactionalProducer::Make(client, {.transactional_id = "x"}, kMs);
  if (!producer.ok()) return ErrorOf(producer);
  (*producer)->Send("t", {.key = "k", .value = "v"});
  return ErrorOf((*producer)->Commit(kMs));
}

std::string JoinAGroup(Client& client) {
  client::GroupMember member(client, {.group = "members", .topics = {"t"}});
  const auto membership = member.Await(0, kMs);
  if (!membership.ok()) return ErrorOf(membership);
  return membership->partitions.empty() ? "no partition: " + member.trouble() : "";
}

/// Transactions, and what only the command line calls.
std::vector<NamedCall> OtherCalls() {
  const client::NewPassword password{.password = "a long enough password"};
  const std::vector<client::AclView> acls = {
      {"allow", "User:ann", "*", "read", "topic", "literal", "t"}};
  return {
      {"WhoAmI", [](Client& client) { return ErrorOf(client::WhoAmI(client, kMs)); }},
      SERVICE_CALL(TrashCalls, Undelete("u", "", "")),
      SERVICE_CALL(TrashCalls, Erase("u")),
      SERVICE_CALL(TrashCalls, Purge("deleted", "")),
      SERVICE_CALL(TrashCalls, List()),
      SERVICE_CALL(QuotaCalls, Alter({.user = "ann", .produce = 1 << 20})),
      SERVICE_CALL(QuotaCalls, List()),
      SERVICE_CALL(ClusterConfigCalls, Alter({}, {"kafka.auto_create_topics"})),
      SERVICE_CALL(ClusterConfigCalls, List()),
      SERVICE_CALL(SecurityCalls, CreateUser("ann", password)),
      SERVICE_CALL(SecurityCalls, SetPassword("ann", password)),
      SERVICE_CALL(SecurityCalls, ListUsers()),
      SERVICE_CALL(SecurityCalls, CreateAcls(acls)),
      SERVICE_CALL(SecurityCalls, ListAcls({})),
      SERVICE_CALL(SecurityCalls, DeleteAcls(acls)),
      SERVICE_CALL(SecurityCalls, DeleteUser("ann")),
      {"TransactionalProducer", CommitATransaction},
      {"GroupMember", JoinAGroup},
  };
}

TEST(BootstrapNodeTest, TheListHasEveryCallOfThePublicHeader) {
  const std::string header = ReadFile(JANGADA_SOURCE_DIR "/include/jangada/client.h");
  const std::regex call(R"(\n  (?:Status|Result<.*>) (\w+)\()");
  const std::set<std::string> declared(
      std::sregex_token_iterator(header.begin(), header.end(), call, 1), {});
  std::set<std::string> listed;
  for (const NamedCall& one : PublicCalls("")) listed.insert(one.name);
  EXPECT_EQ(listed, declared);
}

/// A client of node 1 that has made one call, whose answer names no node.
std::unique_ptr<Client> UsedClient(const TestCluster& cluster) {
  auto client = cluster.MakeClient({1});
  EXPECT_EQ(ErrorOf(client->ListTopics(kMs)), "");
  return client;
}

TEST(BootstrapNodeTest, EveryCallSucceedsAfterTheOnlyBootstrapNodeHasDied) {
  TestCluster cluster(3, SmallNodes());
  ASSERT_TRUE(cluster.StartAndServe());
  const auto survivors = cluster.MakeClient({2, 3});
  const client::NewTopic topic{
      .name = "t", .configs = {{"cleanup.policy", "compact,delete"}}, .assignment = {{2, 3}}};
  ASSERT_EQ(ErrorOf(survivors->CreateTopic(topic, kMs)), "");
  ASSERT_EQ(ErrorOf(survivors->CreateTopic({.name = "deleted", .assignment = {{2}}}, kMs)), "");
  ASSERT_EQ(ErrorOf(survivors->CommitOffsets("g", {{.where = {"t", 0}, .offset = 0}}, kMs)), "");
  const auto open = *client::TransactionalProducer::Make(
      *survivors, {.transactional_id = "open", .transaction_timeout_ms = 240'000}, kMs);
  open->Send("t", {.key = "k", .value = "v"});
  ASSERT_TRUE(Eventually([&] { return survivors->EndOffsets("t", kMs)->begin()->second > 0; }));

  std::vector<NamedCall> calls = PublicCalls(cluster.grpc_address(2));
  for (NamedCall& call : OtherCalls()) calls.push_back(std::move(call));
  std::vector<std::unique_ptr<Client>> clients(calls.size());  // each call is its client's next
  for (auto& client : clients) client = UsedClient(cluster);

  cluster.Kill(1);
  ASSERT_EQ(ErrorOf(survivors->DeleteTopic("deleted", kMs)), "");  // the controller has a leader
  // No new partition is placed on a node that is known to be dead.
  ASSERT_TRUE(Eventually([&] { return !survivors->DescribeCluster(kMs)->nodes.front().live; }));
  for (size_t i = 0; i < calls.size(); ++i) {
    ASSERT_EQ(calls[i].error_of(*clients[i]), "") << calls[i].name;
  }
}

TEST(BootstrapNodeTest, AChangeThatIsNotSafeToRepeatIsNotSentToANodeThatHangs) {
  TestCluster cluster(3, SmallNodes());
  ASSERT_TRUE(cluster.StartAndServe());
  const auto client = UsedClient(cluster);
  cluster.Pause(1);
  ASSERT_EQ(ErrorOf(cluster.MakeClient({2, 3})->AddNode(9, kMs)), "");  // the controller is led
  const client::QuotaCalls quotas{*client, /*timeout_ms=*/8'000};
  EXPECT_EQ(ErrorOf(quotas.Alter({.user = "ann", .produce = 1 << 20})), "");
}

TEST(BootstrapNodeTest, AnAdvertisedAddressOfAnotherClusterIsNotUsed) {
  TestCluster other(1, SmallNodes());
  ASSERT_TRUE(other.StartAndServe());
  ASSERT_EQ(ErrorOf(other.MakeClient()->CreateTopic({.name = "t"}, kMs)), "");
  TestCluster tunnelled(1, {"shards=1", "grpc.advertised=" + other.grpc_address(1)});
  ASSERT_TRUE(tunnelled.StartAndServe());
  const auto client = UsedClient(tunnelled);
  tunnelled.Kill(1);
  EXPECT_FALSE(client->DeleteTopic("t", 1'000).ok());
  EXPECT_EQ(ErrorOf(other.MakeClient()->DescribeTopics({"t"}, kMs)), "");
}

TEST(BootstrapNodeTest, TheClientDoesNotStayAtAnAdvertisedAddressOfAnotherService) {
  TestCluster other(1, SmallNodes());
  ASSERT_TRUE(other.StartAndServe());
  TestCluster tunnelled(1, {"shards=1", "grpc.advertised=" + other.peer_address(1)});
  ASSERT_TRUE(tunnelled.StartAndServe());
  const auto client = UsedClient(tunnelled);
  tunnelled.Pause(1);
  EXPECT_FALSE(client->ListTopics(1'000).ok());
  tunnelled.Resume(1);
  EXPECT_EQ(ErrorOf(client->ListTopics(kMs)), "");
}

}  // namespace
}  // namespace jangada::integration
