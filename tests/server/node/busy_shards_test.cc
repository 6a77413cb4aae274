// Nodes with different numbers of shard threads do at once what crosses shards: transactions,
// waiting fetches, moves of leaders and the backup. This is above all for ThreadSanitizer.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "server/backup/backup_admin.h"
#include "server/broker/transaction_broker.h"
#include "server/node/node_services.h"
#include "tests/server/node/memory_cluster.h"
#include "tests/storage/objects/s3_under_test.h"

namespace jangada::server::testing {
namespace {

class BusyShardsTest : public ::testing::Test {
 protected:
  static constexpr int32_t kPartitions = 12;

  void TearDown() override { bucket_->Stop(); }

  static void Configure(Config& config) {
    config.transactions.partitions = 3;
    config.storage.cache_bytes = 16 << 10;
    config.object_storage.url = "s3://stand-in";
    config.object_storage.interval_ms = 100;
    config.object_storage.chunk_age_ms = 200;
  }

  /// Asks one node after the other, until one succeeds.
  template <class T>
  T AskAround(const std::function<void(Broker&, Callback<Result<T>>)>& ask) {
    Result<T> answer = Error{ErrorCode::kUnavailable, "nobody was asked"};
    int turn = 0;
    EXPECT_TRUE(Eventually([&] {
      const auto promise = std::make_shared<std::promise<Result<T>>>();
      std::future<Result<T>> future = promise->get_future();
      ask(cluster_.broker(NodeId(1 + (turn++ % 3))),
          [promise](Result<T> result) { promise->set_value(std::move(result)); });
      answer = future.get();
      return answer.ok();
    })) << answer.error().message;
    return answer.value();
  }

  ProducerIdentity Init(const std::string& id) {
    AskAround<NodeId>(
        [&](Broker& node, auto done) { node.transactions().FindCoordinator(id, std::move(done)); });
    return AskAround<ProducerIdentity>([&](Broker& node, auto done) {
      node.transactions().Init({.transactional_id = id, .timeout_ms = 600'000}, std::move(done));
    });
  }

  /// Commits a record to each partition, and waits until the last one can be read.
  ProducerIdentity Transact(const std::string& id, const ProducerIdentity& producer) {
    storage::BatchBuilder builder;
    builder.SetProducer(producer.producer_id, producer.epoch, 0);
    builder.SetTransactional();
    builder.Add({.timestamp_ms = 1000, .value = value_});
    ProduceRequest request{.batch = builder.Build().value(), .transaction = InTransaction{id}};
    ProduceResult last;
    for (int32_t partition = 0; partition < kPartitions; ++partition) {
      request.where = {"t", partition};
      last = AskAround<ProduceResult>(
          [&](Broker& node, auto done) { node.Produce(request, std::move(done)); });
    }
    const auto next = AskAround<ProducerIdentity>([&](Broker& node, auto done) {
      node.transactions().End({.transactional_id = id, .producer = producer, .commit = true},
                              std::move(done));
    });
    const FetchRequest fetch{.where = request.where,
                             .offset = last.base_offset,
                             .min_bytes = 1,
                             .max_wait_us = 1'000'000,
                             .read_committed = true};
    const auto read = [&](Broker& node, auto done) { node.Fetch(fetch, std::move(done)); };
    EXPECT_TRUE(Eventually([&] { return !AskAround<FetchResult>(read).batches.empty(); }));
    ++commits_;
    return next;
  }

  void AwaitBackupOfNow() {
    for (const NodeId id : nodes_) {
      NodeServices& node = cluster_.services(id);
      const int64_t now_ms = node.controller_shard().WallNowMs();
      EXPECT_TRUE(Eventually([&] { return node.backup().Report().complete_ms() > now_ms; }));
    }
  }

  const std::vector<NodeId> nodes_{NodeId(1), NodeId(2), NodeId(3)};
  const std::string value_ = std::string(500, 'v');
  std::atomic<int> commits_ = 0;
  std::unique_ptr<storage::S3Store> bucket_ =
      storage::S3Store::Open(storage::StandIn::Shared().Options()).value();
  MemoryCluster cluster_{{.configure = Configure, .objects = bucket_.get()}};
};

TEST_F(BusyShardsTest, EachCommittedRecordIsStoredOnceWhileLeadersMoveAndTheBackupRuns) {
  cluster_.CreateTopic("t", std::vector(kPartitions, nodes_));
  std::vector<std::jthread> writers;
  for (const char* id : {"a", "b", "c"}) {
    writers.emplace_back([this, id](const std::stop_token& stop) {
      ProducerIdentity producer = Init(id);
      while (!stop.stop_requested()) producer = Transact(id, producer);
    });
  }
  for (int32_t partition = 0; partition < kPartitions; ++partition) {
    ASSERT_TRUE(Eventually([this, before = commits_.load()] { return commits_ > before; }));
    cluster_.MoveLeadership({"t", partition}, nodes_.at(partition % nodes_.size()));
  }
  AwaitBackupOfNow();
  writers.clear();
  for (int32_t partition = 0; partition < kPartitions; ++partition) {
    const auto is_written = [this](const storage::Record& one) { return one.value == value_; };
    EXPECT_EQ(std::ranges::count_if(cluster_.Records({"t", partition}), is_written), commits_);
  }
}

}  // namespace
}  // namespace jangada::server::testing
