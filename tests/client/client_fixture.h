// ClientTest: the client against a cluster in memory whose nodes serve gRPC, each reached through a
// proxy that can cut its connections, as the death of a node does.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "jangada/client.h"
#include "jangada/consumer.h"
#include "jangada/producer.h"
#include "storage/record_batch/record_batch.h"
#include "tests/server/grpc/cutting_proxy.h"
#include "tests/server/grpc/service_fixture.h"

namespace jangada::client {

using server::testing::CuttingProxy;
using server::testing::Eventually;

inline constexpr std::chrono::seconds kPatience{60};
inline constexpr int64_t kCallTimeoutMs = 60'000;
/// For a timeout that must play no part: a test that waited for it would fail as hung.
inline constexpr int64_t kOutlastsTestMs = 3'600'000;

inline server::TopicPartition At(const std::string& topic, int32_t partition) {
  return {topic, partition};
}

/// What came of the records that a test sent, by the number that is their value.
class Deliveries {
 public:
  Callback<Result<Delivery>> For(int number) {
    return [this, number](const Result<Delivery>& delivery) {
      const std::lock_guard lock(mutex_);
      EXPECT_TRUE(results_.emplace(number, delivery).second) << "a second answer for " << number;
      changed_.notify_all();
    };
  }

  /// Waits for so many answers.
  bool Await(size_t count) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kPatience, [&] { return results_.size() >= count; });
  }

  std::map<int, Result<Delivery>> results() {
    const std::lock_guard lock(mutex_);
    return results_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<int, Result<Delivery>> results_;
};

class ClientTest : public server::testing::ServiceTest {
 protected:
  void SetUp() override {
    for (const auto& [id, node] : nodes_) {
      auto proxy = std::make_unique<CuttingProxy>(node->server->port());
      SetGrpcPort(NodeId(id), proxy->port());
      options_.bootstrap.push_back("127.0.0.1:" + std::to_string(proxy->port()));
      proxies_[id] = std::move(proxy);
    }
    options_.bootstrap.erase(options_.bootstrap.begin());  // the default
    client_ = *Client::Make(options_);
  }

  void TearDown() override {
    client_.reset();
    for (auto& [id, proxy] : proxies_) proxy->Cut();
    ServiceTest::TearDown();
  }

  /// Ends the connections of clients and of other nodes to the node's server, for ever.
  void CutOff(int32_t id) { proxies_.at(id)->Cut(); }

  /// Replaces the client with one that neither a try's timeout nor a periodic refresh helps along.
  void DisableClientTimers() {
    options_.try_timeout_ms = options_.metadata_refresh_ms = kOutlastsTestMs;
    client_ = *Client::Make(options_);
  }

  static storage::Record Numbered(int number) { return {.value = std::to_string(number)}; }

  /// Every number from 0 to `count` was acknowledged where the log holds it, and the log holds
  /// nothing else; within a partition they are in order.
  void ExpectEachOnceInOrder(Deliveries& deliveries, const std::string& topic, int32_t partitions,
                             int count) {
    const auto results = deliveries.results();
    ASSERT_EQ(results.size(), static_cast<size_t>(count));
    size_t held = 0;
    for (int32_t p = 0; p < partitions; ++p) {
      int last = -1;
      for (const storage::Record& record : cluster_.Records(At(topic, p))) {
        const int number = std::stoi(*record.value);
        EXPECT_GT(number, last) << "order in partition " << p;
        last = number;
        const auto& result = results.at(number);
        ASSERT_TRUE(result.ok()) << number << ": " << result.error();
        EXPECT_EQ(result->partition, p);
        EXPECT_EQ(result->offset, record.offset) << number;
        ++held;
      }
    }
    EXPECT_EQ(held, static_cast<size_t>(count));
  }

  ClientOptions options_;
  std::map<int32_t, std::unique_ptr<CuttingProxy>> proxies_;
  std::unique_ptr<Client> client_;
};

inline constexpr ProducerOptions kQuick{
    .linger_ms = 1, .batch_bytes = 256, .delivery_timeout_ms = kCallTimeoutMs};
inline constexpr ProducerOptions kQuickWithoutTimeouts{.linger_ms = kQuick.linger_ms,
                                                       .batch_bytes = kQuick.batch_bytes,
                                                       .delivery_timeout_ms = kOutlastsTestMs,
                                                       .try_timeout_ms = kOutlastsTestMs};

}  // namespace jangada::client
