#include "tests/sim/job_feeder.h"

#include <algorithm>
#include <utility>

#include "server/broker/queue_broker.h"
#include "storage/record_batch/records.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

using server::Broker;
using server::QueueOrder;

constexpr int64_t kFeederRetryUs = 200 * kMs;
/// So often it tries without a pause to be in a new partition before the queue is.
constexpr int kMostEagerTries = 1'000;

}  // namespace

JobFeeder::JobFeeder(ClientContext& context, Cluster& cluster, QueueWatch& watch, Random random)
    : context_(context),
      cluster_(cluster),
      watch_(watch),
      plan_(context.swarm.queues),
      random_(random),
      routes_(context, Random(random_.Next())) {}

template <class T>
void JobFeeder::AskAnyNode(std::function<void(Broker&, Callback<Result<T>>)> ask, Done<T> done) {
  context_.client_network.Ask<T>(OneOf(cluster_.ids(), random_), 10 * kSecond, std::move(ask),
                                 std::move(done));
}

void JobFeeder::After(int64_t most_us, std::function<void()> task) {
  const auto delay_us = static_cast<int64_t>(random_.Below(static_cast<uint64_t>(most_us)));
  context_.world.After(delay_us, [this, task = std::move(task)] {
    if (!is_finished_) task();
  });
}

// ---- making the queue ----

void JobFeeder::Configure() {
  const server::QueueChange change{
      .kind = server::QueueChange::Kind::kConfigure,
      .name = kSimQueue,
      .configs = {{server::kDeadLetterTopicKey, plan_.letters().name},
                  {"errors.deadletterqueue.copy.record.enable", "true"},
                  {"share.deliver.at.enable", "true"},
                  {"share.delivery.count.limit", std::to_string(plan_.delivery_limit)},
                  {server::kKeyOrderKey, plan_.keys > 0 ? "true" : "false"},
                  {"share.partition.max.record.locks", std::to_string(plan_.max_locks)},
                  {"share.record.lock.duration.ms", std::to_string(kSimLockMs)},
                  {"share.retry.backoff.ms", std::to_string(plan_.backoff_ms)}}};
  AskAnyNode<Unit>(
      [change](Broker& broker, Callback<Result<Unit>> reply) {
        broker.queues().Change(change, AsUnit(std::move(reply)));
      },
      [this](const Result<Unit>& done) {
        After(kFeederRetryUs, [this, is_done = done.ok()] { is_done ? Bind() : Configure(); });
      });
}

/// The queue begins at the end of its topic, as Kafka's do.
void JobFeeder::Bind() {
  using Answer = server::QueueAssignment;
  const server::QueueHeartbeat request{.queue = kSimQueue,
                                       .topics = std::vector{plan_.jobs().name}};
  AskAnyNode<Answer>(
      [request](Broker& broker, Callback<Result<Answer>> reply) {
        broker.queues().Heartbeat(request, [reply = std::move(reply)](Answer answer) mutable {
          reply(std::move(answer));
        });
      },
      [this](const Result<Answer>& answer) {
        const bool is_done = answer.ok() && answer->error == server::GroupError::kNone;
        After(kFeederRetryUs, [this, is_done] { is_done ? AwaitOpen() : Bind(); });
      });
}

void JobFeeder::AwaitOpen() {
  Order(QueueOrder::Kind::kAwaitOpen, [this](const Result<Unit>& open) {
    // A node that has not heard of the topic yet answers a heartbeat without binding it.
    if (!open.ok()) return After(kFeederRetryUs, [this] { Bind(); });
    Feed();
    Operate();
  });
}

/// For the partitions that the topic began with.
void JobFeeder::Order(QueueOrder::Kind kind, Done<Unit> done) {
  using Outcomes = std::vector<Result<server::QueueOutcome>>;
  std::vector<QueueOrder> orders;
  for (const server::TopicPartition& where : PartitionsOf({plan_.jobs()})) {
    orders.push_back({.kind = kind, .queue = kSimQueue, .where = where});
  }
  AskAnyNode<Outcomes>(
      [orders](Broker& broker, Callback<Result<Outcomes>> reply) {
        broker.queues().Order(orders, std::move(reply));
      },
      [this, done = std::move(done)](const Result<Outcomes>& outcomes) {
        if (!outcomes.ok()) return done(outcomes.error());
        for (const Result<server::QueueOutcome>& outcome : *outcomes) {
          if (!outcome.ok()) return done(outcome.error());
          if (outcome->redriven > 0) context_.reached.Count(Rare::kRedriven);
        }
        done(Unit());
      });
}

// ---- writing ----

Bytes JobFeeder::MakeBatch(int32_t partition) {
  storage::BatchBuilder builder(random_.Chance(2, 3) ? Compression::kNone : Compression::kLz4);
  for (uint64_t left = random_.Between(2, 10); left > 0; --left) {
    storage::Record job{.timestamp_ms = context_.NowMs()};
    job.value = std::to_string(context_.recorder.NewValue());
    if (plan_.keys > 0 && random_.Chance(7, 8)) {
      job.key = std::to_string(random_.Below(static_cast<uint64_t>(plan_.keys)));
    }
    const bool is_first = builder.count() == 0 && !ends_.contains(partition);
    if (is_first || random_.Chance(1, 4)) {
      const int64_t delay_ms = is_first ? kFarDelayMs : static_cast<int64_t>(random_.Below(8'000));
      job.headers = {
          {std::string(server::kDeliverAtHeader), std::to_string(context_.NowMs() + delay_ms)}};
    }
    builder.Add(job);
  }
  return builder.Build().value();
}

void JobFeeder::Feed() {
  const auto topic = cluster_.Metadata()->FindTopic(plan_.jobs().name);
  const auto count = topic ? static_cast<int32_t>(topic->partitions.size()) : 1;
  const bool is_eager = count > plan_.jobs().partitions && !ends_.contains(count - 1) &&
                        ++eager_tries_ < kMostEagerTries;
  const int32_t partition =
      is_eager ? count - 1 : static_cast<int32_t>(random_.Below(static_cast<uint64_t>(count)));
  const server::ProduceRequest request{.where = {plan_.jobs().name, partition},
                                       .batch = MakeBatch(partition),
                                       .timeout_us = context_.swarm.transactions.call_timeout_us};
  routes_.Ask<server::ProduceResult>(
      Target::Leader(request.where),
      [request](Broker& broker, Callback<Result<server::ProduceResult>> reply) {
        broker.Produce(request, std::move(reply));
      },
      [this, request, partition, is_eager](const Result<server::ProduceResult>& written) {
        if (written.ok()) {
          watch_.OnWritten(
              request.where,
              storage::DecodeRecords(request.batch.view(), written->base_offset).value());
        }
        if (written.ok()) ends_[partition] = written->base_offset + 1;
        if (written.ok() && is_eager) context_.reached.Count(Rare::kQueuePartitionAdded);
        After(is_eager ? kMs : 2 * plan_.think_us, [this] { Feed(); });
      });
}

// ---- operating ----

void JobFeeder::Operate() {
  After(3 * kSecond, [this] {
    if (is_calm_) return;
    Operate();
    const uint64_t choice = random_.Below(3);
    if (choice == 0 && plan_.grows) {
      const server::NewPartitions request{plan_.jobs().name, plan_.jobs().partitions + 1};
      AskAnyNode<Unit>(
          [request](Broker& broker, Callback<Result<Unit>> reply) {
            broker.CreatePartitions(request, AsUnit(std::move(reply)));
          },
          [](const Result<Unit>&) {});
    } else if (choice == 1 && plan_.redrives) {
      watch_.OnRedriving();
      Order(QueueOrder::Kind::kRedrive, [](const Result<Unit>&) {});
    } else if (choice == 2 && plan_.trims && ends_.contains(0)) {
      const server::TopicPartition where{plan_.jobs().name, 0};
      const int64_t offset =
          std::max<int64_t>(0, ends_[0] - static_cast<int64_t>(random_.Below(40)));
      routes_.Ask<int64_t>(
          Target::Leader(where),
          [where, offset](Broker& broker, Callback<Result<int64_t>> reply) {
            broker.DeleteRecords(where, offset, std::move(reply));
          },
          [](const Result<int64_t>&) {});
    }
  });
}

}  // namespace jangada::sim
