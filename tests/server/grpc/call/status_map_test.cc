#include "server/grpc/call/status_map.h"

#include <gtest/gtest.h>

#include "tests/server/broker/broker_interceptor.h"
#include "tests/server/node/memory_cluster.h"

namespace jangada::server::grpc_api {
namespace {

using testing::BrokerInterceptor;
using testing::MemoryCluster;

std::vector<ErrorCode> AllCodes() {
  std::vector<ErrorCode> codes;
  for (int i = 0; i <= static_cast<int>(kLastErrorCode); ++i)
    codes.push_back(static_cast<ErrorCode>(i));
  return codes;
}

class StatusMapTest : public ::testing::Test {
 protected:
  ~StatusMapTest() override { broker_.Stop(); }
  MemoryCluster cluster_;
  BrokerInterceptor broker_{cluster_.broker(NodeId(1))};
};

TEST_F(StatusMapTest, UnavailableIsOnlySaidOfWhatWasSurelyNotDone) {
  for (const ErrorCode code : AllCodes()) {
    const Presentation presentation = PresentationOf(code);
    if (presentation.code == grpc::StatusCode::UNAVAILABLE) {
      EXPECT_EQ(presentation.fate, v1::FATE_NOT_DONE) << code;
    }
    EXPECT_NE(presentation.code, grpc::StatusCode::OK) << code;
    EXPECT_NE(presentation.code, grpc::StatusCode::UNKNOWN) << code;
  }
}

/// Clients drop a status that is longer, and know nothing of what happened.
TEST_F(StatusMapTest, TheLongestErrorFitsIntoTheMetadataOfEveryClient) {
  constexpr size_t kLimit = 8 << 10;
  std::string umlauts;
  for (int i = 0; i < 50'000; ++i) umlauts += "ü";
  const TopicPartition where{umlauts, 1};
  for (const std::string& quoted : {std::string(100'000, 'x'), umlauts}) {
    const Error error{ErrorCode::kInvalidArgument,
                      "There is no setting \"" + quoted + "\"; see docs/reference/cli.md."};
    const grpc::Status status = StatusOf(error, &where, broker_);
    const size_t encoded =
        3 * status.error_message().size() + (status.error_details().size() + 2) / 3 * 4;
    EXPECT_LT(encoded, kLimit - 500) << "there is other metadata, too";
    const auto detail = DetailFrom(status);
    ASSERT_TRUE(detail.has_value());
    EXPECT_EQ(detail->code(), "INVALID_ARGUMENT");
    EXPECT_TRUE(detail->message().starts_with("There is no setting \""));
    EXPECT_TRUE(detail->message().ends_with("\"; see docs/reference/cli.md."));
    EXPECT_NE(detail->message().find(std::to_string(error.message.size()) + " bytes in all"),
              std::string::npos);
  }
}

TEST_F(StatusMapTest, NotLeaderIsNotDoneAndNotUnavailable) {
  EXPECT_EQ(PresentationOf(ErrorCode::kNotLeader).code, grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_EQ(PresentationOf(ErrorCode::kNotLeader).fate, v1::FATE_NOT_DONE);
}

TEST_F(StatusMapTest, WhatMayHaveBeenDoneSaysSo) {
  for (const ErrorCode code : {ErrorCode::kTimeout, ErrorCode::kShuttingDown, ErrorCode::kIoError,
                               ErrorCode::kInternal, ErrorCode::kDataCorrupt}) {
    EXPECT_EQ(PresentationOf(code).fate, v1::FATE_UNKNOWN) << code;
  }
  EXPECT_EQ(PresentationOf(ErrorCode::kTimeout).code, grpc::StatusCode::DEADLINE_EXCEEDED);
}

TEST_F(StatusMapTest, EveryErrorSurvivesTheWayToAnotherNodeAndBack) {
  for (const ErrorCode code : AllCodes()) {
    const Error error{code, "What is wrong, and what to do."};
    const grpc::Status status = StatusOf(error, nullptr, broker_);
    EXPECT_EQ(ErrorFrom(status), error);
  }
}

TEST_F(StatusMapTest, NotLeaderNamesTheLeaderAndItsAddress) {
  const TopicPartition where{"t", 4};
  broker_.SetKnownLeader(where, KnownLeader{.node = NodeId(2)});
  const v1::ErrorDetail detail = DetailOf({ErrorCode::kNotLeader, "Elsewhere."}, &where, broker_);
  EXPECT_EQ(detail.code(), "NOT_LEADER");
  EXPECT_EQ(detail.leader_node_id(), 2);
  EXPECT_EQ(detail.leader_grpc_address(), "127.0.0.1:7093");
  EXPECT_EQ(detail.topic(), "t");
  EXPECT_EQ(detail.partition(), 4);
}

TEST_F(StatusMapTest, SilenceOfTheLeaderIsUnknownUnlessNothingWasSent) {
  for (const grpc::StatusCode code :
       {grpc::StatusCode::UNAVAILABLE, grpc::StatusCode::DEADLINE_EXCEEDED,
        grpc::StatusCode::CANCELLED}) {
    const grpc::Status silent(code, "Socket closed");
    EXPECT_EQ(ErrorFrom(silent).code, ErrorCode::kTimeout);
  }
  const grpc::Status unsent(grpc::StatusCode::UNAVAILABLE, "failed to connect to all addresses");
  EXPECT_EQ(ErrorFrom(unsent).code, ErrorCode::kUnavailable);
}

TEST_F(StatusMapTest, ExhaustedResourcesAreARefusalOnlyWhereTheMessageWasTooLarge) {
  constexpr grpc::StatusCode kExhausted = grpc::StatusCode::RESOURCE_EXHAUSTED;
  EXPECT_EQ(ErrorFrom({kExhausted, "Sent message larger than max (9 vs. 8)"}).code,
            ErrorCode::kRecordTooLarge);
  EXPECT_EQ(ErrorFrom({kExhausted, "Received RST_STREAM with error code 11"}).code,
            ErrorCode::kTimeout);
}

TEST_F(StatusMapTest, GarbageInPlaceOfADetailIsNoDetail) {
  const grpc::Status garbage(grpc::StatusCode::INTERNAL, "x", std::string("\xff\xff\x00\x01", 4));
  EXPECT_FALSE(DetailFrom(garbage).has_value());
  EXPECT_EQ(ErrorFrom(garbage).code, ErrorCode::kInternal);
}

}  // namespace
}  // namespace jangada::server::grpc_api
