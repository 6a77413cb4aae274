// What each request needs, and what its refusal looks like. The expectations are written out here,
// not read from the table that they check.
#include <map>
#include <set>

#include "server/kafka/apis.h"
#include "tests/server/kafka/access/access_fixture.h"

namespace jangada::server::kafka {
namespace {

using security::Acl;
using Op = security::Operation;
using Type = security::ResourceType;
constexpr Code kNoTopic = Code::kTopicAuthorizationFailed;
constexpr Code kNoGroup = Code::kGroupAuthorizationFailed;
constexpr Code kNoCluster = Code::kClusterAuthorizationFailed;
constexpr Code kNoId = Code::kTransactionalIdAuthorizationFailed;

Acl On(Type type, Op operation, const char* name) {
  return {
      .resource_type = type, .resource_name = name, .principal = "User:*", .operation = operation};
}
Acl Topic(Op operation, const char* name = "t") { return On(Type::kTopic, operation, name); }
Acl Group(Op operation, const char* name = "g") { return On(Type::kGroup, operation, name); }
Acl Id(Op operation) { return On(Type::kTransactionalId, operation, "x"); }
Acl Cluster(Op operation) { return On(Type::kCluster, operation, "kafka-cluster"); }

/// Collects the error codes of a response, at any depth.
struct Errors {
  template <class T>
  void operator()(const T& field, In = {}) {
    if constexpr (std::is_same_v<T, Code>) {
      if (field != Code::kNone) found.insert(field);
    } else if constexpr (internal::kIsVector<T>) {
      for (const auto& element : field) (*this)(element);
    } else if constexpr (HasFields<const T, Errors>) {
      T::Fields(field, *this);
    }
  }
  void Tagged(uint64_t, const auto&, In = {}) {}

  std::set<Code> found;
};

/// Zero if there is no such topic.
Uuid IdOf(const char* topic) {
  const auto known = fuzz::InstantBroker().metadata()->FindTopic(topic);
  return known != nullptr ? known->id : Uuid();
}

/// A request about partition 0 of a topic.
template <class Request>
Request About(const char* topic, Request request = {}) {
  request.topics.emplace_back().name = topic;
  request.topics.back().partitions.resize(1);
  if constexpr (requires { Request::kTopicIdsSince; }) request.topics.back().id = IdOf(topic);
  return request;
}

class KafkaGuards : public AccessFixture {
 protected:
  using Codes = std::set<Code>;

  Codes ErrorsOf(const auto& request, int16_t version) {
    Errors errors;
    errors(Ask(request, version));
    return errors.found;
  }

  /// In every version from `first` on: each of `needed` is necessary, and together they suffice.
  template <class Request>
  void Expect(const Request& request, const std::vector<Acl>& needed, int16_t first = 0) {
    Expect(*FindApi(Request::kKey), needed, first, [&](int16_t v) { return ErrorsOf(request, v); });
  }
  void Expect(const Api& api, const std::vector<Acl>& needed, int16_t first,
              CallbackOf<Codes(int16_t)> ask) {
    const std::map<Type, Code> codes = {{Type::kTopic, kNoTopic},
                                        {Type::kGroup, kNoGroup},
                                        {Type::kCluster, kNoCluster},
                                        {Type::kTransactionalId, kNoId}};
    covered_.insert(api.key);
    for (int16_t version = std::max(first, api.min_version); version <= api.max_version;
         ++version) {
      SCOPED_TRACE(std::string(api.name) + " v" + std::to_string(version));
      security_.SetAcls(needed);
      const Codes allowed = ask(version);
      for (const auto& [type, code] : codes) EXPECT_FALSE(allowed.contains(code));
      for (Acl one : needed) {
        std::vector<Acl> acls = needed;
        one.permission = security::Permission::kDeny;
        acls.push_back(one);
        security_.SetAcls(acls);
        EXPECT_EQ(ask(version), Codes{codes.at(one.resource_type)});
      }
    }
  }

  FetchRequest FetchOfT() {
    auto request = About<FetchRequest>("t");
    request.topics[0].id = id_;
    request.topics[0].partitions[0].max_bytes = 1000;
    return request;
  }
  static MetadataRequest MetadataOf(MetadataRequest::Topic topic) { return {std::vector{topic}}; }

  void ExpectOfTransactions() {
    Expect(FindCoordinatorRequest{"x", 1, {"x"}}, {Id(Op::kDescribe)}, 1);
    Expect(InitProducerIdRequest{"x"}, {Id(Op::kWrite)});
    Expect(About("t", ProduceRequest{"x", 1}), {Id(Op::kWrite), Topic(Op::kWrite)});
    Expect(About("t", AddPartitionsToTxnRequest{"x"}), {Id(Op::kWrite), Topic(Op::kWrite)});
    Expect(AddOffsetsToTxnRequest{"x", 1, 0, "g"}, {Id(Op::kWrite), Group(Op::kRead)});
    Expect(About("t", TxnOffsetCommitRequest{"x", "g"}),
           {Id(Op::kWrite), Group(Op::kRead), Topic(Op::kRead)});
    Expect(EndTxnRequest{"x"}, {Id(Op::kWrite)});
    Expect(WriteTxnMarkersRequest{{About<WriteTxnMarkersRequest::Marker>("t")}},
           {Cluster(Op::kAlter)});
    Expect(About<DescribeProducersRequest>("t"), {Topic(Op::kRead)});
    Expect(DescribeTransactionsRequest{{"x"}}, {Id(Op::kDescribe)});
    covered_.insert(ListTransactionsRequest::kKey);  // refuses nobody
  }

  void ExpectOfQueues() {
    desk_.broker().AddQueue();
    const std::vector worker = {Group(Op::kRead, "q"), Topic(Op::kRead)};
    Expect(ShareGroupHeartbeatRequest{"q", "m", 0, {}, {{"t"}}}, worker);
    const ShareFetchRequest fetch{
        .group_id = "q", .member_id = "m", .max_records = 1, .topics = {{id_, {{}}}}};
    Expect(fetch, worker);
    Expect(*FindApi(ShareAcknowledgeRequest::kKey), worker, 0, [&](int16_t version) {
      desk_.Connect();
      Ask(fetch, version);
      const ShareTopic accepted{id_, {{0, {{0, 1, {1}}}}}};
      return ErrorsOf(ShareAcknowledgeRequest{"q", "m", 1, false, {accepted}}, version);
    });
    Expect(ShareGroupDescribeRequest{{"q"}}, {Group(Op::kDescribe, "q")});
    security_.SetAcls({Group(Op::kDescribe, "q")});
    const auto member = Ask(ShareGroupDescribeRequest{{"q"}}, 1).groups.at(0).members.at(0);
    EXPECT_TRUE(member.subscribed_topic_names.empty());
    Expect(DescribeShareGroupOffsetsRequest{{{"q", {{{"t", {0}}}}}}},
           {Group(Op::kDescribe, "q"), Topic(Op::kDescribe)});
    Expect(About("t", AlterShareGroupOffsetsRequest{"q"}), worker);
    Expect(DeleteShareGroupOffsetsRequest{"q", {{"t"}}},
           {Group(Op::kDelete, "q"), Topic(Op::kRead)});
    Expect(DescribeConfigsRequest{{{ResourceType::kGroup, "q"}}},
           {Group(Op::kDescribeConfigs, "q")});
    Expect(IncrementalAlterConfigsRequest{{{ResourceType::kGroup, "q"}}},
           {Group(Op::kAlterConfigs, "q")});
  }

  const Uuid id_ = desk_.broker().metadata()->FindTopic("t")->id;
  std::set<int16_t> covered_;
};

TEST_F(KafkaGuards, EveryRequestNeedsWhatItNeedsInKafka) {
  Expect(About("t", ProduceRequest{.acks = 1}), {Topic(Op::kWrite)});
  Expect(FetchOfT(), {Topic(Op::kRead)});
  Expect(About<ListOffsetsRequest>("t"), {Topic(Op::kDescribe)});
  Expect(About<OffsetForLeaderEpochRequest>("t"), {Topic(Op::kDescribe)});
  Expect(About<DeleteRecordsRequest>("t"), {Topic(Op::kDelete)});
  Expect(MetadataOf({.name = "t"}), {Topic(Op::kDescribe)});
  Expect(MetadataOf({.name = "u"}), {Topic(Op::kDescribe, "u"), Topic(Op::kCreate, "u")});
  Expect(DescribeTopicPartitionsRequest{.topics = {{.name = "t"}}}, {Topic(Op::kDescribe)});
  Expect(CreateTopicsRequest{{{"u", 1, 1}}}, {Topic(Op::kCreate, "u")});
  Expect(DeleteTopicsRequest{{{.id = id_}}, {"t"}}, {Topic(Op::kDelete)});
  Expect(CreatePartitionsRequest{{{"t", 3}}}, {Topic(Op::kAlter)});
  for (const ResourceType type : {ResourceType::kTopic, ResourceType::kBroker}) {
    const auto on = [type](Op op) {
      return type == ResourceType::kTopic ? Topic(op) : Cluster(op);
    };
    Expect(DescribeConfigsRequest{{{type, "t"}}}, {on(Op::kDescribeConfigs)});
    Expect(AlterConfigsRequest{{{type, "t"}}}, {on(Op::kAlterConfigs)});
    Expect(IncrementalAlterConfigsRequest{{{type, "t"}}}, {on(Op::kAlterConfigs)});
  }

  Expect(FindCoordinatorRequest{"g", 0, {"g"}}, {Group(Op::kDescribe)});
  Expect(JoinGroupRequest{"g"}, {Group(Op::kRead)});
  Expect(SyncGroupRequest{"g"}, {Group(Op::kRead)});
  Expect(HeartbeatRequest{"g"}, {Group(Op::kRead)});
  Expect(LeaveGroupRequest{"g"}, {Group(Op::kRead)});
  Expect(DescribeGroupsRequest{{"g"}}, {Group(Op::kDescribe)});
  Expect(ConsumerGroupHeartbeatRequest{"g", "m", 0, {}, {}, 1, {{"t"}}},
         {Group(Op::kRead), Topic(Op::kDescribe)});
  Expect(ConsumerGroupDescribeRequest{{"g"}}, {Group(Op::kDescribe), Topic(Op::kDescribe)});
  Expect(DeleteGroupsRequest{{"g"}}, {Group(Op::kDelete)});
  Expect(About("t", OffsetCommitRequest{"g"}), {Group(Op::kRead), Topic(Op::kRead)});
  Expect(About("t", OffsetDeleteRequest{"g"}), {Group(Op::kDelete), Topic(Op::kRead)});
  const std::vector<OffsetFetchRequest::Topic> offsets = {{"t", {0}, id_}};
  Expect(OffsetFetchRequest{"g", offsets, {{.group_id = "g", .topics = offsets}}},
         {Group(Op::kDescribe), Topic(Op::kDescribe)});

  Expect(InitProducerIdRequest(), {Cluster(Op::kIdempotentWrite)});
  Expect(DescribeLogDirsRequest(), {Cluster(Op::kDescribe)}, 3);  // has no error code before
  Expect(AlterReplicaLogDirsRequest{{{"/data", {{"t", {0}}}}}}, {Cluster(Op::kAlter)});
  Expect(ListConfigResourcesRequest(), {Cluster(Op::kDescribeConfigs)});
  Expect(ElectLeadersRequest(), {Cluster(Op::kAlter)}, 1);  // likewise
  Expect(About<AlterPartitionReassignmentsRequest>("t"), {Cluster(Op::kAlter)});
  Expect(ListPartitionReassignmentsRequest(), {Cluster(Op::kDescribe)});
  Expect(DescribeQuorumRequest(), {Cluster(Op::kDescribe)});
  Expect(DescribeAclsRequest(), {Cluster(Op::kDescribe)});
  Expect(CreateAclsRequest{{WireAcl()}}, {Cluster(Op::kAlter)});
  Expect(DeleteAclsRequest{{WireAclFilter()}}, {Cluster(Op::kAlter)});
  Expect(DescribeClientQuotasRequest(), {Cluster(Op::kDescribeConfigs)});
  Expect(AlterClientQuotasRequest{{AlterClientQuotasRequest::Entry()}},
         {Cluster(Op::kAlterConfigs)});
  Expect(DescribeUserScramCredentialsRequest(), {Cluster(Op::kDescribe)});
  Expect(AlterUserScramCredentialsRequest{{{"alice", 1}}}, {Cluster(Op::kAlter)});

  ExpectOfTransactions();
  ExpectOfQueues();

  covered_.insert({ListGroupsRequest::kKey, ApiVersionsRequest::kKey, SaslHandshakeRequest::kKey,
                   SaslAuthenticateRequest::kKey, DescribeClusterRequest::kKey});  // refuse nobody
  for (const Api& api : Apis()) EXPECT_TRUE(covered_.contains(api.key)) << api.name;
}

TEST_F(KafkaGuards, SomeRightsStandInForOthers) {
  security_.SetAcls({Cluster(Op::kCreate), Cluster(Op::kDelete), Topic(Op::kWrite, "other")});
  EXPECT_EQ(ErrorsOf(InitProducerIdRequest(), 4), Codes{});
  EXPECT_EQ(ErrorsOf(InitProducerIdRequest{"x"}, 4),
            Codes{Code::kTransactionalIdAuthorizationFailed});
  EXPECT_EQ(ErrorsOf(DeleteTopicsRequest{.topic_names = {"t"}}, 5), Codes{});
  const auto created = Ask(CreateTopicsRequest{{{"u", 1, 1}}}, 7).topics.at(0);
  EXPECT_EQ(created.error_code, Code::kNone);
  EXPECT_EQ(created.config_error_code, kNoTopic);
  EXPECT_TRUE(created.configs->empty());
}

TEST_F(KafkaGuards, TheAllowedPartOfARequestIsServed) {
  security_.SetAcls({Topic(Op::kRead)});
  const auto response = Ask(About("u", FetchOfT()), 12);
  ASSERT_EQ(response.topics.size(), 2U);
  EXPECT_GT(response.topics[0].partitions.at(0).records->size(), 0U);
  EXPECT_EQ(response.topics[1].partitions.at(0).error_code, kNoTopic);
  EXPECT_EQ(ErrorsOf(About<FetchRequest>("no id"), 13), Codes{Code::kUnknownTopicId});
  EXPECT_TRUE(Send(About("t", ProduceRequest{.acks = 0}), 9).close);
}

TEST_F(KafkaGuards, OneDeniedTopicKeepsAllOutOfATransaction) {
  security_.SetAcls({Id(Op::kWrite), Topic(Op::kWrite)});
  const auto topics = Ask(About("u", About("t", AddPartitionsToTxnRequest{"x"})), 3).topics;
  EXPECT_EQ(topics.at(0).name, "t");
  EXPECT_EQ(topics.at(0).partitions.at(0).error_code, Code::kOperationNotAttempted);
  EXPECT_EQ(topics.at(1).partitions.at(0).error_code, kNoTopic);
}

TEST_F(KafkaGuards, AnswersAboutAnUnseenTopicAndAMissingOneAreTheSame) {
  security_.SetAcls({Group(Op::kAll)});
  const auto answers = [this](const char* name) {
    std::string all;
    const auto add = [&](const auto& request, int16_t v) {
      all += testing::Join(Send(request, v).frame);
    };
    add(MetadataOf({.name = name}), 12);
    add(DescribeTopicPartitionsRequest{.topics = {{.name = name}}}, 0);
    add(About(name, ProduceRequest{.acks = 1}), 11);
    add(About<FetchRequest>(name), 12);
    add(About<ListOffsetsRequest>(name), 7);
    add(About(name, OffsetCommitRequest{"g"}), 9);
    add(About<DescribeProducersRequest>(name), 0);
    add(CreateTopicsRequest{{{name, 0, 0}}}, 7);
    add(DeleteTopicsRequest{{{.name = name}}}, 6);
    add(CreatePartitionsRequest{{{name, 3}}}, 3);
    add(DescribeConfigsRequest{{{ResourceType::kTopic, name}}}, 4);
    std::ranges::replace(all, 'u', 't');
    return all;
  };
  EXPECT_EQ(answers("t"), answers("u"));
  EXPECT_FALSE(Ask(MetadataOf({.id = id_}), 12).topics.at(0).name);
  EXPECT_FALSE(Ask(DeleteTopicsRequest{{{.id = id_}}}, 6).topics.at(0).name);
}

TEST_F(KafkaGuards, ListsHoldOnlyWhatMayBeDescribed) {
  EXPECT_TRUE(Ask(ListGroupsRequest(), 5).groups.empty());
  for (const size_t seen : {0U, 1U}) {
    security_.SetAcls(
        {Group(Op::kRead), Cluster(Op::kDescribe), Topic(Op::kRead, seen == 1 ? "t" : "x")});
    const OffsetFetchRequest offsets{.group_id = "g", .groups = {{.group_id = "g"}}};
    EXPECT_EQ(Ask(MetadataRequest(), 0).topics.size(), seen);
    EXPECT_EQ(Ask(MetadataRequest(), 12).topics.size(), seen);
    EXPECT_EQ(Ask(DescribeTopicPartitionsRequest(), 0).topics.size(), seen);
    EXPECT_EQ(Ask(offsets, 7).topics.size(), seen);
    EXPECT_EQ(Ask(offsets, 9).groups.at(0).topics.size(), seen);
    EXPECT_EQ(Ask(DescribeLogDirsRequest(), 4).results.at(0).topics.size(), seen);
    EXPECT_EQ(Ask(ListGroupsRequest(), 5).groups.size(), 1U);
    const ConsumerGroupHeartbeatRequest all{"g", "m", 0, {}, {}, 1, {}, ".*"};
    EXPECT_EQ(Ask(all, 1).assignment.has_value(), seen == 1);
    const auto member = Ask(DescribeGroupsRequest{{"g"}}, 5).groups.at(0).members.at(0);
    EXPECT_EQ(member.member_metadata.size() + member.member_assignment.size() > 0, seen == 1);
  }
  EXPECT_EQ(security_.get()->stats().denied_requests, 0U) << "filtering is no refusal";
}

TEST_F(KafkaGuards, TransactionsShowOnlyTheIdsAndTopicsThatMayBeDescribed) {
  const DescribeTransactionsRequest describe{{"x"}};
  EXPECT_TRUE(Ask(ListTransactionsRequest(), 1).transactions.empty());
  security_.SetAcls({Id(Op::kDescribe)});
  EXPECT_EQ(Ask(ListTransactionsRequest(), 1).transactions.size(), 1U);
  EXPECT_TRUE(Ask(describe, 0).transactions.at(0).topics.empty());
  security_.SetAcls({Id(Op::kDescribe), Topic(Op::kDescribe)});
  EXPECT_EQ(Ask(describe, 0).transactions.at(0).topics.size(), 1U);
}

TEST_F(KafkaGuards, AuthorizedOperationsAreTheCallers) {
  security_.SetAcls({Topic(Op::kRead), Group(Op::kRead), Cluster(Op::kCreate)});
  constexpr int32_t kReadAndDescribe = 1 << 3 | 1 << 8;
  const auto metadata = Ask(MetadataRequest{std::nullopt, false, true, true}, 10);
  EXPECT_EQ(metadata.topics.at(0).authorized_operations, kReadAndDescribe);
  EXPECT_EQ(metadata.cluster_authorized_operations, 0);
  EXPECT_EQ(Ask(DescribeGroupsRequest{{"g"}, true}, 5).groups.at(0).authorized_operations,
            kReadAndDescribe);
}

TEST_F(KafkaGuards, InvalidAclsAndCredentialsAreRefusedOneByOne) {
  security_.SetAcls({Cluster(Op::kAlter), Topic(Op::kRead), Topic(Op::kWrite)});
  const WireAclFilter of_topics{.resource_type = 2, .operation = 1, .permission = 1};
  EXPECT_EQ(Ask(DescribeAclsRequest{of_topics}, 3).resources.at(0).acls.size(), 2U);
  const auto deleted = Ask(DeleteAclsRequest{{WireAclFilter(), of_topics}}, 3).results;
  EXPECT_EQ(deleted.at(0).error_code, Code::kInvalidRequest);
  EXPECT_EQ(deleted.at(1).matches.size(), 2U);
  const auto made =
      Ask(CreateAclsRequest{{WireAcl(), {2, "t", 3, "User:b", "*", 3, 3}}}, 3).results;
  EXPECT_EQ(made.at(0).error_code, Code::kInvalidRequest);
  EXPECT_EQ(made.at(1).error_code, Code::kNone);

  const Bytes hash(std::string(32, 'x'));
  const AlterUserScramCredentialsRequest alter{
      .deletions = {{"a", 1}, {"b", 9}, {"c", 1}},
      .upsertions = {
          {"c", 1, 4096, hash, hash}, {"d", 1, 1, hash, hash}, {"e", 1, 4096, hash, hash}}};
  std::vector<Code> codes;
  for (const auto& result : Ask(alter, 0).results) codes.push_back(result.error_code);
  EXPECT_EQ(codes,
            (std::vector{Code::kResourceNotFound, Code::kUnsupportedSaslMechanism,
                         Code::kDuplicateResource, Code::kUnacceptableCredential, Code::kNone}));
}

}  // namespace

}  // namespace jangada::server::kafka
