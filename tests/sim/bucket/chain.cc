#include "tests/sim/bucket/chain.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace jangada::sim {

std::vector<TopicPlan> Chain::Topics(int32_t replicas) {
  std::vector<TopicPlan> topics = {{kPaymentsTopic, kChainPartitions, replicas, {}},
                                   {kRoutedTopic, kChainPartitions, replicas, {}},
                                   {kBookingsTopic, kChainPartitions, replicas, {}},
                                   {kBalancesTopic,
                                    1,
                                    replicas,
                                    {{"cleanup.policy", "compact"},
                                     {"segment.ms", "20"},
                                     {"min.cleanable.dirty.ratio", "0.05"}}}};
  for (TopicPlan& topic : topics) {
    topic.configs["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);
  }
  return topics;
}

void Chain::ReportTo(TransactionWatch* watch) {
  watch_ = watch;
  cluster_.checker().AddEntryHook(
      [this](GroupId group, const server::ClusterMetadata& metadata, const raft::Entry& entry) {
        const auto topic = metadata.FindTopicOfGroup(group);
        if (topic == nullptr || !context_.swarm.bucket.IsInChain(topic->name)) return;
        watch_->Name(group, {topic->name, metadata.FindGroup(group)->partition});
        watch_->OnEntry(group, entry);
      });
}

void Chain::AddTask(ChainTask::Kind kind, int32_t partition, int64_t think_us) {
  tasks_.push_back(std::make_unique<ChainTask>(
      context_, ChainTask::Options{kind, partition, think_us, watch_}, Random(random_.Next())));
  tasks_.back()->Start();
}

void Chain::StartPrograms(int64_t think_us) {
  for (const ChainTask::Kind kind : {ChainTask::Kind::kRouting, ChainTask::Kind::kBooking}) {
    for (int32_t i = 0; i < kChainPartitions; ++i) AddTask(kind, i, think_us);
  }
}

void Chain::Start() {
  StartPrograms(context_.swarm.bucket.chain_think_us);
  AddTask(ChainTask::Kind::kPaying, 0, context_.swarm.bucket.chain_think_us);
  PayPlainly();
}

void Chain::Finish() {
  is_finished_ = true;
  for (const auto& task : tasks_) task->Finish();
}

/// A payment is known by its offset, so one whose fate is unknown is not sent again.
void Chain::PayPlainly() {
  if (is_finished_) return;
  const auto most_us = static_cast<uint64_t>(2 * context_.swarm.bucket.chain_think_us);
  context_.world.After(static_cast<int64_t>(random_.Below(most_us)), [this] { PayPlainly(); });
  storage::BatchBuilder builder;
  builder.Add({.timestamp_ms = context_.NowMs(),
               .value = std::to_string(context_.recorder.NewValue()) + ":payment"});
  const server::ProduceRequest request{
      .where = {kPaymentsTopic, static_cast<int32_t>(random_.Below(kChainPartitions))},
      .batch = builder.Build().value()};
  routes_.Ask<server::ProduceResult>(
      Target::Leader(request.where),
      [request](server::Broker& broker, auto reply) { broker.Produce(request, std::move(reply)); },
      [](const auto&) {});
}

// ---- after a restore ----

Status Chain::RunToEnd(Director& director) {
  StartPrograms(20 * kMs);
  TRY(director.Await([this] { return WhyBehind(); }));
  Finish();
  TRY(JudgeBookings(director));
  context_.reached.Count(Rare::kChainEnded);
  return {};
}

std::string Chain::WhyBehind() {
  for (const auto& task : tasks_) {
    const server::TopicPartition input = task->input();
    const GroupId group = cluster_.Metadata()
                              ->FindTopic(input.topic)
                              ->partitions[static_cast<size_t>(input.partition)]
                              .group;
    const std::optional<NodeId> leader = cluster_.LeaderOf(group);
    const int64_t end = leader ? cluster_.node(*leader).FindPartition(group)->high_watermark() : 0;
    if (leader && task->position() == end) continue;
    return "the reader of " + input.topic + " is at offset " + std::to_string(task->position()) +
           " of " + std::to_string(end) + "; " + task->last_error();
  }
  return "";
}

Result<std::vector<storage::Record>> Chain::ReadAll(Director& director,
                                                    const server::TopicPartition& where) {
  struct Reading {
    bool is_under_way = false;
    std::optional<std::vector<storage::Record>> records = {};
  };
  const auto reading = std::make_shared<Reading>();
  TRY(director.Await([&]() -> std::string {
    if (reading->records) return "";
    if (!std::exchange(reading->is_under_way, true)) {
      ReadAllCommitted(routes_, where, [reading](const auto& read) {
        reading->is_under_way = false;
        if (read.ok()) reading->records = *read;
      });
    }
    return where.topic + " cannot be read to its end";
  }));
  return reading->records.value_or(std::vector<storage::Record>());
}

Status Chain::JudgeBookings(Director& director) {
  struct Counts {
    int paid = 0;
    std::array<int, kChainPartitions> booked = {};
  };
  std::map<std::string, Counts> payments;
  for (int32_t i = 0; i < kChainPartitions; ++i) {
    TRY_ASSIGN(const auto paid, ReadAll(director, {kPaymentsTopic, i}));
    for (const storage::Record& record : paid) ++payments[PaymentName(i, record.offset)].paid;
    TRY_ASSIGN(const auto booked, ReadAll(director, {kBookingsTopic, i}));
    for (const storage::Record& record : booked) {
      ++payments[ChainTextOf(record)].booked.at(static_cast<size_t>(i));
    }
  }
  for (const auto& [name, counts] : payments) {
    if (counts.paid == 1 && counts.booked[0] == 1 && counts.booked[1] == 1) continue;
    return Error{ErrorCode::kInternal, "the payment " + name + " exists " +
                                           std::to_string(counts.paid) + " times, with " +
                                           std::to_string(counts.booked[0]) + " debits and " +
                                           std::to_string(counts.booked[1]) + " credits"};
  }
  TRY_ASSIGN(const auto changes, ReadAll(director, {kBalancesTopic, 0}));
  std::map<std::optional<std::string>, int64_t> balances;
  for (const storage::Record& record : changes)
    balances[record.key] = std::stoll(ChainTextOf(record));
  int64_t counted = 0;
  for (const auto& [task, balance] : balances) counted += balance;
  if (counted == std::ssize(payments)) return {};
  return Error{ErrorCode::kInternal, "the balances count " + std::to_string(counted) + " of " +
                                         std::to_string(payments.size()) + " payments"};
}

}  // namespace jangada::sim
