// What the client makes of a status without a detail.
#include "client/rpc/calls.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

namespace jangada::client {
namespace {

Failure FailureWith(grpc::StatusCode code, const std::string& message) {
  return FailureOf(grpc::Status(code, message), "a:1");
}

TEST(LocalFailure, ACallThatAFullPoolResetIsRetriedAndMayHaveBeenDone) {
  const Failure failure =
      FailureWith(grpc::StatusCode::RESOURCE_EXHAUSTED, "Received RST_STREAM with error code 11");
  EXPECT_EQ(failure.error.code, ErrorCode::kUnavailable);
  EXPECT_TRUE(failure.retriable);
  EXPECT_TRUE(failure.fate_unknown);
}

TEST(LocalFailure, WhatIsTooLargeIsNotRetried) {
  for (const char* message : {"Received message larger than max (9 vs. 8)",
                              "received metadata size exceeds hard limit"}) {
    EXPECT_FALSE(FailureWith(grpc::StatusCode::RESOURCE_EXHAUSTED, message).retriable) << message;
  }
}

TEST(LocalFailure, ACallToANameThatDoesNotResolveWasNotDone) {
  const Failure failure = FailureWith(grpc::StatusCode::UNAVAILABLE, "errors resolving a:1: [...]");
  EXPECT_TRUE(failure.retriable);
  EXPECT_FALSE(failure.fate_unknown);
}

}  // namespace
}  // namespace jangada::client
