// DispatchFixture: the Kafka protocol without its sockets, at node 1 of a cluster of three in
// memory. Requests are asked as encoded frames, as a client sends them.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "server/kafka/dispatcher.h"
#include "server/kafka/handlers/handlers.h"
#include "storage/record_batch/record_batch.h"
#include "tests/server/broker/broker_interceptor.h"
#include "tests/server/kafka/kafka_frames.h"
#include "tests/server/node/memory_cluster.h"

namespace jangada::server::kafka::testing {

using server::testing::BrokerInterceptor;
using server::testing::Eventually;
using server::testing::MemoryCluster;

inline Bytes BatchOf(const std::vector<std::string>& values) {
  storage::BatchBuilder builder;
  for (const std::string& value : values) {
    builder.Add({.timestamp_ms = 1000, .key = {}, .value = value, .headers = {}});
  }
  return builder.Build().value();
}

/// Less than the longest poll, a minute: what is wrongly held up by one must fail its test.
inline constexpr std::chrono::seconds kReplyPatience{55};

class DispatchFixture : public ::testing::Test {
 protected:
  explicit DispatchFixture(const KafkaOptions& options = {},
                           const MemoryCluster::Options& cluster = {})
      : cluster_(cluster), dispatcher_(broker_, options) {}
  ~DispatchFixture() override { EndCluster(); }

  /// What the cluster still holds of requests refers to the dispatcher, and to the sockets.
  void EndCluster() {
    broker_.Stop();
    cluster_.KillAll();
  }

  /// Sends a frame (with its length) and does not wait.
  std::future<Reply> Send(const std::string& frame, std::shared_ptr<ProduceOrder> order = {}) {
    auto promise = std::make_shared<std::promise<Reply>>();
    std::future<Reply> reply = promise->get_future();
    dispatcher_.Dispatch(
        Bytes::Copy(std::string_view(frame).substr(4)), gone_,
        [promise](Reply got) { promise->set_value(std::move(got)); }, connection_,
        std::move(order));
    return reply;
  }

  static Reply Get(std::future<Reply> reply) {
    if (reply.wait_for(kReplyPatience) != std::future_status::ready) {
      ADD_FAILURE() << "no reply";
      return {};
    }
    return reply.get();
  }

  template <class Request>
  typename Request::Response Ask(const Request& request, int16_t version) {
    const Reply reply = Get(Send(EncodeRequest(request, version)));
    EXPECT_FALSE(reply.close.has_value()) << *reply.close;
    const std::string frame = Join(reply.frame);
    EXPECT_EQ(CorrelationIdOf(frame), 7);
    return DecodeResponse<Request>(frame, version);
  }

  static ProduceRequest ProduceOf(const std::string& topic, const Bytes& batch, int16_t acks = -1) {
    return {.acks = acks,
            .timeout_ms = 60'000,
            .topics = {{.name = topic, .partitions = {{.index = 0, .records = Records{{batch}}}}}}};
  }
  ProduceResponse::Partition Produce(const ProduceRequest& request, int16_t version = 9) {
    return Ask(request, version).topics.at(0).partitions.at(0);
  }

  MemoryCluster cluster_;
  BrokerInterceptor broker_{cluster_.broker(NodeId(1))};
  std::shared_ptr<CancellationToken> gone_ = std::make_shared<CancellationToken>();
  Dispatcher dispatcher_;
  std::shared_ptr<Connection> connection_;  // null: each request has a new one
};

}  // namespace jangada::server::kafka::testing
