// server/grpc/recovery_service: what is asked of one node reaches it, and it alone.
#include "server/broker/recovery.h"
#include "tests/server/grpc/service_fixture.h"

namespace jangada::server::testing {
namespace {

/// Remembers what it was told to do, and does nothing.
class FakeRecovery final : public Recovery {
 public:
  void Survey(Callback<Result<NodeSurvey>> done) override { done(survey); }
  void ContinueAlone(const server::ContinueAlone& order, Callback<Status> done) override {
    orders.push_back(order);
    done(answer);
  }
  void AbortTransactions(GroupId, std::vector<GroupId> participants,
                         Callback<Result<size_t>> done) override {
    done(participants.size());
  }
  void CheckReplica(GroupId, uint64_t, uint64_t, Callback<Result<uint64_t>> done) override {
    done(uint64_t{0});
  }
  void GiveUpLost(GroupId, const LostRange&, Callback<Status> done) override { done({}); }
  void PlaceReplicas(GroupId group, uint64_t revision, std::vector<NodeId> replicas,
                     Callback<Status> done) override {
    placed[group] = std::move(replicas);
    done(answer);
  }

  Result<NodeSurvey> survey = NodeSurvey();
  Status answer;
  std::vector<server::ContinueAlone> orders;
  std::map<GroupId, std::vector<NodeId>> placed;
};

class RecoveryServiceTest : public ServiceTest {
 protected:
  RecoveryServiceTest() {
    GrpcServerOptions options;
    options.recovery = &recovery_;
    stub_ = v1::Recovery::NewStub(Serve(1, options).channel);
  }

  grpc::Status Survey(v1::SurveyResponse* response) {
    return stub_->Survey(Context().get(), v1::SurveyRequest(), response);
  }
  grpc::Status Continue(const v1::ContinueAloneRequest& request) {
    v1::ContinueAloneResponse response;
    return stub_->ContinueAlone(Context().get(), request, &response);
  }
  grpc::Status Place(const v1::PlaceReplicasRequest& request) {
    v1::PlaceReplicasResponse response;
    return stub_->PlaceReplicas(Context().get(), request, &response);
  }

  FakeRecovery recovery_;
  std::unique_ptr<v1::Recovery::Stub> stub_;
};

TEST_F(RecoveryServiceTest, ASurveyTellsTheClusterAndEveryReplica) {
  NodeSurvey survey{.node = NodeId(3), .heard = {NodeId(3), NodeId(4)}};
  ClusterMetadata metadata;
  metadata.nodes[NodeId(3)] = {.id = NodeId(3), .grpc = {"host", 7092}};
  auto topic = std::make_shared<TopicInfo>();
  topic->partitions = {{.partition = 0, .group = GroupId(7), .replicas = {NodeId(3), NodeId(4)}}};
  metadata.topics["t"] = std::move(topic);
  survey.metadata = std::make_shared<const ClusterMetadata>(std::move(metadata));
  survey.replicas = {{.group = GroupId(7),
                      .last = {10, 2},
                      .term = 5,
                      .damaged = true,
                      .high_watermark = 90,
                      .end_offset = 100,
                      .voters = {NodeId(3)},
                      .outgoing = {NodeId(4)}}};
  survey.committed[{"t", 0}] = 42;
  recovery_.survey = survey;
  v1::SurveyResponse told;
  ASSERT_TRUE(Survey(&told).ok());
  EXPECT_EQ(told.node_id(), 3);
  EXPECT_EQ(told.heard_size(), 2);
  EXPECT_EQ(told.nodes(0).grpc_address(), "host:7092");
  EXPECT_EQ(told.partitions(0).topic(), "t");
  EXPECT_EQ(told.partitions(0).replicas(1), 4);
  const v1::SurveyedReplica& replica = told.replicas(0);
  EXPECT_EQ(replica.group_id(), 7u);
  EXPECT_EQ(replica.last().index(), 10u);
  EXPECT_EQ(replica.last().term(), 2u);
  EXPECT_EQ(replica.term(), 5u);
  EXPECT_TRUE(replica.damaged());
  EXPECT_EQ(replica.high_watermark(), 90);
  EXPECT_EQ(replica.end_offset(), 100);
  EXPECT_EQ(replica.members().outgoing(0), 4);
  EXPECT_EQ(told.committed(0).offset(), 42);
}

TEST_F(RecoveryServiceTest, AnOrderArrivesAsItWasGiven) {
  v1::ContinueAloneRequest request;
  request.set_group_id(7);
  request.mutable_last()->set_index(10);
  request.mutable_last()->set_term(2);
  request.set_term(1'000);
  ASSERT_TRUE(Continue(request).ok());
  request.set_begin_at(0);
  ASSERT_TRUE(Continue(request).ok());
  ASSERT_EQ(recovery_.orders.size(), 2u);
  EXPECT_EQ(recovery_.orders[0].group, GroupId(7));
  EXPECT_EQ(recovery_.orders[0].last.index, 10u);
  EXPECT_EQ(recovery_.orders[0].term, 1'000u);
  EXPECT_FALSE(recovery_.orders[0].begin_at.has_value());
  EXPECT_EQ(recovery_.orders[1].begin_at, 0);
  v1::PlaceReplicasRequest placing;
  placing.set_group_id(7);
  placing.add_replicas(2);
  ASSERT_TRUE(Place(placing).ok());
  EXPECT_EQ(recovery_.placed[GroupId(7)], std::vector{NodeId(2)});
}

TEST_F(RecoveryServiceTest, WhatMakesNoSenseGoesNoFurther) {
  v1::ContinueAloneRequest request;
  request.set_begin_at(0);  // the controller never begins anew
  EXPECT_EQ(Detail(Continue(request)).code(), "INVALID_ARGUMENT");
  request.set_group_id(7);
  request.set_begin_at(-1);
  EXPECT_EQ(Detail(Continue(request)).code(), "INVALID_ARGUMENT");
  v1::PlaceReplicasRequest nowhere;
  nowhere.add_replicas(0);
  EXPECT_EQ(Detail(Place(nowhere)).code(), "INVALID_ARGUMENT");
  EXPECT_TRUE(recovery_.orders.empty());
  EXPECT_TRUE(recovery_.placed.empty());
}

TEST_F(RecoveryServiceTest, ARefusalKeepsItsSentence) {
  recovery_.survey = Error{ErrorCode::kUnavailable, "not now"};
  recovery_.answer = Error{ErrorCode::kFailedPrecondition, "the log has just changed"};
  v1::SurveyResponse nothing;
  EXPECT_EQ(Detail(Survey(&nothing)).message(), "not now");
  const v1::ErrorDetail refusal = Detail(Continue(v1::ContinueAloneRequest()));
  EXPECT_EQ(refusal.code(), "FAILED_PRECONDITION");
  EXPECT_EQ(refusal.message(), "the log has just changed");
}

TEST_F(RecoveryServiceTest, ANodeWithoutRecoverySaysSo) {
  const auto stub = v1::Recovery::NewStub(Node(2).channel);
  v1::SurveyResponse response;
  EXPECT_EQ(stub->Survey(Context().get(), v1::SurveyRequest(), &response).error_code(),
            grpc::StatusCode::UNIMPLEMENTED);
}

}  // namespace
}  // namespace jangada::server::testing
