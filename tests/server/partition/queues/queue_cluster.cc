#include "tests/server/partition/queues/queue_cluster.h"

#include <algorithm>
#include <numeric>
#include <set>

namespace jangada::testing {

using server::AcquiredRecords;
using server::ClusterMetadata;
using server::ClusterMetadataPtr;
using server::QueueOutcome;

class QueueSurroundings::Host final : public server::queues::QueueHost {
 public:
  Host(QueueSurroundings& all, int node) : all_(all), node_(node) {}

  ClusterMetadataPtr metadata() const override {
    return all_.stale.contains(node_) ? all_.stale.at(node_) : all_.metadata;
  }
  bool IsMetadataCurrent() const override { return !all_.stale.contains(node_); }
  void AwaitCurrentMetadata(GroupId, Callback<Status> done) override {
    Later([this, done = std::move(done)]() mutable {
      all_.stale.erase(node_);
      done({});
    });
  }
  void AllocateProducerId(GroupId, Callback<Result<int64_t>> done) override {
    Later([this, done = std::move(done)]() mutable { done(++all_.producers); });
  }
  void SendDeadLetters(GroupId, GroupId, Bytes batch, Callback<Status> done) override {
    const Status outcome = Receive(batch);
    Later([outcome, done = std::move(done)]() mutable { done(outcome); });
  }

 private:
  void Later(Callback<> task) { all_.cluster->executor(node_).After(2'000, std::move(task)); }

  Status Receive(const Bytes& batch) {
    if (all_.target_is_down) return Error{ErrorCode::kUnavailable, "the target is down"};
    const storage::BatchHeader header = storage::ValidateBatch(batch.view(), {}, true).value();
    int32_t& expected = all_.next_sequences[header.producer_id];
    if (header.base_sequence > expected) return Error{ErrorCode::kOutOfOrderSequence, "a gap"};
    if (header.base_sequence == expected) {
      const std::vector<storage::Record> letters = storage::DecodeRecords(batch.view(), 0).value();
      all_.letters.insert(all_.letters.end(), letters.begin(), letters.end());
      expected += header.record_count;
    }
    if (all_.loses_answers) return Error{ErrorCode::kTimeout, "the answer is lost"};
    return {};
  }

  QueueSurroundings& all_;
  const int node_;
};

QueueSurroundings::QueueSurroundings() {
  for (const auto& [name, group] :
       {std::pair{"topic", TestCluster::kGroup}, {"dead", QueueCluster::kLettersGroup}}) {
    metadata->PutTopic(std::make_shared<const server::TopicInfo>(
        server::TopicInfo{.name = name, .partitions = {{.group = group}}}));
  }
  metadata->next_group = QueueCluster::kLettersGroup.value() + 1;
}

QueueSurroundings::~QueueSurroundings() = default;

ClusterOptions QueueSurroundings::With(ClusterOptions options) {
  options.configure = [this](int node, server::PartitionOptions& partition) {
    if (!hosts.contains(node)) hosts[node] = std::make_unique<Host>(*this, node);
    partition.queue_host = hosts[node].get();
    partition.queue_memory = std::make_shared<server::queues::QueueMemory>();
  };
  return options;
}

QueueCluster::QueueCluster(const Settings& settings, ClusterOptions options)
    : TestCluster(With(std::move(options))) {
  cluster = this;
  AwaitLeader();
  Define(settings);
}

void QueueCluster::Publish(std::shared_ptr<const server::QueueSet> queues) {
  metadata = std::make_shared<ClusterMetadata>(*metadata);
  metadata->queues = std::move(queues);
  for (const auto& [node, host] : hosts) {
    if (IsUp(node)) partition(node).queues().Follow();
  }
}

void QueueCluster::Define(const Settings& settings, server::QueueBinding binding) {
  auto queues = std::make_shared<server::QueueSet>();
  queues->Put(std::make_shared<const server::QueueInfo>(
      server::QueueInfo{.name = "q",
                        .exists = true,
                        .configs = settings,
                        .config = server::ParseQueueConfig(settings).value(),
                        .topics = {{kGroup, binding}}}));
  Publish(std::move(queues));
}

void QueueCluster::Undefine() { Publish(nullptr); }

int QueueCluster::AwaitOpen() {
  CHECK(RunUntil([this] {
    bool is_open = false;
    if (Leader() == 0) return false;
    partition(Leader()).queues().Execute(
        {.queue = "q"}, [&is_open](const Result<QueueOutcome>& open) { is_open = open.ok(); });
    return is_open;
  }));
  return Leader();
}

void QueueCluster::RestartAll() {
  for (const auto& [node, host] : hosts) {
    if (IsUp(node)) Crash(node);
  }
  for (const auto& [node, host] : hosts) Start(node);
}

void QueueCluster::Add(int count, const std::map<int, int64_t>& due_ms, size_t padding) {
  const int64_t first = partition(AwaitLeader()).high_watermark();
  storage::BatchBuilder builder;
  for (int place = 0; place < count; ++place) {
    storage::Record record{.timestamp_ms = DateMs(),
                           .key = std::string(padding, 'k'),
                           .value = std::to_string(first + place)};
    if (due_ms.contains(place)) {
      record.headers.push_back(
          {std::string(server::kDeliverAtHeader), std::to_string(due_ms.at(place))});
    }
    builder.Add(record);
  }
  ASSERT_TRUE(Produce(builder.Build().value()).ok());
}

Result<AcquiredRecords> QueueCluster::Acquire(const std::string& member, int64_t most) {
  return Await<AcquiredRecords>(
      [&](auto& queues, auto done) { queues.Acquire({{"q", member, {}}, most}, done); });
}

Offsets QueueCluster::Take(const std::string& member, int64_t most) {
  AcquiredRecords acquired = Acquire(member, most).value();
  while (acquired.ranges.empty() && acquired.has_more) acquired = Acquire(member, most).value();
  std::set<int64_t> sent;
  for (const server::FetchedBatch& batch : acquired.batches) {
    const auto records = storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
    for (const storage::Record& record : records) {
      EXPECT_EQ(record.value, std::to_string(record.offset));
      sent.insert(record.offset);
    }
  }
  Offsets offsets = OffsetsOf(acquired);
  EXPECT_TRUE(std::ranges::includes(sent, offsets));
  return offsets;
}

Result<server::Acknowledged> QueueCluster::Settle(const std::string& member, const Offsets& offsets,
                                                  server::AcknowledgeType type) {
  server::AcknowledgeRecords request{{"q", member, {}}};
  for (const int64_t offset : offsets)
    request.acknowledgements.push_back({{offset, offset + 1}, type});
  return Await<server::Acknowledged>(
      [&](auto& queues, auto done) { queues.Acknowledge(request, done); });
}

Offsets QueueCluster::Drain() {
  Offsets all;
  for (Offsets some = Take("drain", 500); !some.empty(); some = Take("drain", 500)) {
    EXPECT_TRUE(Settle("drain", some, server::AcknowledgeType::kAccept).value().not_held.empty());
    all.insert(all.end(), some.begin(), some.end());
  }
  std::ranges::sort(all);
  return all;
}

Result<QueueOutcome> QueueCluster::Order(server::QueueOrder::Kind kind,
                                         std::optional<int64_t> offset) {
  return Await<QueueOutcome>(
      [&](auto& queues, auto done) { queues.Execute({kind, "q", {}, offset}, done); });
}

server::QueueBacklog QueueCluster::Backlog() {
  std::vector<server::QueueBacklog> backlogs;
  partition(AwaitOpen()).queues().AddBacklogs("q", backlogs);
  return backlogs.at(0);
}

Offsets QueueCluster::LetterOffsets() const {
  Offsets offsets;
  for (const storage::Record& letter : letters) {
    const auto header =
        std::ranges::find(letter.headers, "__dlq.errors.offset", &RecordHeader::key);
    offsets.push_back(std::stoll(header->value.value_or("-1")));
  }
  std::ranges::sort(offsets);
  return offsets;
}

Offsets OffsetsOf(const AcquiredRecords& acquired) {
  Offsets offsets;
  for (const server::AcquiredRange& range : acquired.ranges) {
    for (const int64_t offset : Span(range.offsets.first, range.offsets.end))
      offsets.push_back(offset);
  }
  return offsets;
}

Offsets Span(int64_t first, int64_t end) {
  Offsets offsets(static_cast<size_t>(end - first));
  std::iota(offsets.begin(), offsets.end(), first);
  return offsets;
}

}  // namespace jangada::testing
