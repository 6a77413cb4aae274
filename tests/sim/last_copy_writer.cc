#include "tests/sim/last_copy_writer.h"

#include <vector>

#include "server/broker/transaction_broker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::sim {

bool LastCopyWriter::MayPass(const Error& error) {
  return error.code == ErrorCode::kNotLeader || error.code == ErrorCode::kUnavailable ||
         error.code == ErrorCode::kThrottled || error.code == ErrorCode::kUnknownTopic;
}

void LastCopyWriter::RunFor(int64_t us) {
  const int64_t end_us = cluster_.world().now_us() + us;
  while (cluster_.world().Step(end_us)) {
  }
}

bool LastCopyWriter::RunUntil(int64_t limit_us, const std::function<bool()>& condition) {
  const int64_t end_us = cluster_.world().now_us() + limit_us;
  while (!condition()) {
    if (cluster_.world().now_us() >= end_us) return false;
    RunFor(50 * kMs);
  }
  return true;
}

Status LastCopyWriter::CreateTopic(int32_t replicas, bool is_compacted) {
  server::CreateTopic request;
  request.name = where_.topic;
  request.partitions = 1;
  request.replication_factor = replicas;
  request.configs = {{"cleanup.policy", is_compacted ? "compact" : "delete"}};
  TRY(AskAny<Uuid>([&](server::Broker& broker, Callback<Result<Uuid>> reply) {
    broker.CreateTopic(request, std::move(reply));
  }));
  RunUntil(kSecond, [this] { return cluster_.Metadata()->FindTopic(where_.topic) != nullptr; });
  group_ = cluster_.Metadata()->FindTopic(where_.topic)->partitions.front().group;
  return {};
}

Status LastCopyWriter::Produce(const std::string& id) {
  constexpr uint64_t kKeys = 6;
  storage::BatchBuilder builder;
  std::vector<WrittenRecord> records;
  for (uint64_t left = 1 + random_.Below(3); left > 0; --left) {
    records.push_back({.key = std::to_string(random_.Below(kKeys)),
                       .value = std::to_string(written_.size() + records.size()),
                       .is_committed = id.empty()});
    Record record;
    record.key = records.back().key;
    record.value = records.back().value;
    record.timestamp_ms = cluster_.node(asked_).broker().DateMs();
    builder.Add(record);
  }
  server::ProduceRequest request{.where = where_, .batch = {}};
  if (!id.empty()) {
    Producer& producer = producers_.at(id);
    builder.SetProducer(producer.identity.producer_id, producer.identity.epoch, producer.sequence);
    builder.SetTransactional();
    producer.sequence += builder.count();
    request.transaction = server::InTransaction{.transactional_id = id};
  }
  TRY_ASSIGN(request.batch, builder.Build());
  TRY_ASSIGN(const server::ProduceResult stored,
             AskAny<server::ProduceResult>([&](server::Broker& broker, auto reply) {
               broker.Produce(request, std::move(reply));
             }));
  int64_t offset = stored.base_offset;
  for (WrittenRecord& record : records) {
    if (!id.empty()) producers_.at(id).offsets.push_back(offset);
    written_[offset++] = std::move(record);
  }
  return {};
}

Status LastCopyWriter::WriteBatch() { return Produce(""); }

Status LastCopyWriter::WriteTransaction(const std::string& id, std::optional<bool> commit) {
  using server::ProducerIdentity;
  if (!producers_.contains(id)) {
    TRY(AskAny<NodeId>([&](server::Broker& broker, auto reply) {
      broker.transactions().FindCoordinator(id, std::move(reply));
    }));
    TRY_ASSIGN(producers_[id].identity,
               AskAny<ProducerIdentity>([&](server::Broker& broker, auto reply) {
                 broker.transactions().Init({id, kTransactionTimeoutMs}, std::move(reply));
               }));
  }
  TRY(Produce(id));
  if (random_.Chance(1, 2)) TRY(Produce(id));
  return commit ? End(id, *commit) : Status();
}

Status LastCopyWriter::FinishTransaction(const std::string& id) {
  TRY(Produce(id));
  return End(id, /*commit=*/true);
}

Status LastCopyWriter::End(const std::string& id, bool commit) {
  using server::ProducerIdentity;
  Producer& producer = producers_.at(id);
  const server::EndTransaction end{id, producer.identity, commit};
  TRY_ASSIGN(producer.identity, AskAny<ProducerIdentity>([&](server::Broker& broker, auto reply) {
               broker.transactions().End(end, std::move(reply));
             }));
  producer.sequence = 0;
  for (const int64_t offset : std::exchange(producer.offsets, {})) {
    written_.at(offset).is_committed = commit;
  }
  return {};
}

}  // namespace jangada::sim
