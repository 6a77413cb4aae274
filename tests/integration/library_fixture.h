// LibraryTest: the C++ library against one real node, which the tests of a suite share. Each test
// has a topic and a group of its own name.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "jangada/group_consumer.h"
#include "tests/integration/test_cluster.h"

namespace jangada::integration {

class LibraryTest : public ::testing::Test {
 protected:
  static std::unique_ptr<TestCluster> NewNode() {
    return std::make_unique<TestCluster>(
        1, std::vector<std::string>{"shards=1", "groups.partitions=1", "transactions.partitions=1",
                                    "groups.initial_rebalance_delay_ms=0"});
  }
  static void SetUpTestSuite() {
    cluster_ = NewNode();
    ASSERT_TRUE(cluster_->StartAndServe());
  }
  static void TearDownTestSuite() { cluster_.reset(); }

  void SetUp() override {
    client_ = ClientOf(*cluster_);
    Create(name_, 2);
  }

  std::unique_ptr<client::Client> ClientOf(const TestCluster& cluster) {
    const auto note = [this](const std::string& warning) {
      const std::lock_guard lock(mutex_);
      warnings_ += warning + "\n";
    };
    return *client::Client::Make({.bootstrap = {cluster.grpc_address(1)}, .on_warning = note});
  }

  std::string warnings() {
    const std::lock_guard lock(mutex_);
    return warnings_;
  }

  void Create(const std::string& topic, int32_t partitions) {
    ASSERT_TRUE(client_->CreateTopic({.name = topic, .partitions = partitions}, kCallMs).ok());
  }

  void Write(const std::string& topic, int32_t partition, const std::string& value) {
    client::Producer producer(*client_, {.linger_ms = 0});
    ASSERT_TRUE(producer.Send(topic, {.value = value}, partition).get().ok());
  }

  /// With the test's group, and its topic unless the options name some.
  std::unique_ptr<client::GroupConsumer> Join(client::GroupConsumerOptions options) {
    options.group = name_;
    // Longer than every wait, so that the end of a session never passes for a member's leaving.
    if (options.session_timeout_ms == client::GroupConsumerOptions().session_timeout_ms) {
      options.session_timeout_ms = 600'000;
    }
    if (options.topics.empty()) options.topics = {name_};
    return *client::GroupConsumer::Make(*client_, std::move(options));
  }

  /// The values of one Poll.
  static std::vector<std::string> Poll(auto& consumer) {
    const auto polled = consumer.Poll(10);
    EXPECT_TRUE(polled.ok()) << polled.error();
    std::vector<std::string> values;
    if (!polled.ok()) return values;
    for (const Record& record : polled->records) values.push_back(record.value.value_or(""));
    return values;
  }

  /// Polls until at least `count` values have come.
  static std::vector<std::string> Read(auto& consumer, size_t count) {
    std::vector<std::string> values;
    EXPECT_TRUE(Eventually([&] {
      for (std::string& value : Poll(consumer)) values.push_back(std::move(value));
      return values.size() >= count;
    }));
    return values;
  }

  int64_t Committed(int32_t partition) {
    const auto offsets = *client_->CommittedOffsets(name_, kCallMs);
    const auto found = offsets.find({name_, partition});
    return found == offsets.end() ? -1 : found->second;
  }

  static inline std::unique_ptr<TestCluster> cluster_;
  const std::string name_ = ::testing::UnitTest::GetInstance()->current_test_info()->name();
  std::mutex mutex_;
  std::string warnings_;  // under mutex_
  std::unique_ptr<client::Client> client_;
};

}  // namespace jangada::integration
