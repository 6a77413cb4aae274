#include "tests/chaos/bank_grpc.h"

#include <chrono>
#include <future>
#include <iostream>
#include <utility>

#include "jangada/consumer.h"
#include "jangada/transactional_producer.h"

namespace jangada::chaos {
namespace {

constexpr const char* kGrpcName = "grpc";
constexpr size_t kGrpcMostPolled = 500;

void Tell(const std::string& what, const Error& error) {
  std::cerr << "grpc: " + what + ": " + ErrorCodeName(error.code) + ": " + error.message + "\n";
}

class GrpcWriter final : public BankWriter {
 public:
  explicit GrpcWriter(std::unique_ptr<client::TransactionalProducer> producer)
      : producer_(std::move(producer)) {}

  void Send(const std::string& topic, int32_t partition, std::optional<std::string> key,
            std::optional<std::string> value) override {
    std::promise<void> settled;
    settled_.push_back(settled.get_future());
    producer_->Send(
        topic, {.key = std::move(key), .value = std::move(value)},
        [settled = std::move(settled)](const Result<client::Delivery>&) mutable {
          settled.set_value();
        },
        partition);
  }

  void AddOffsets(const std::string& topic, const Offsets& offsets) override {
    for (const auto& [partition, offset] : offsets) {
      producer_->AddOffsets({.group = kGrpcName},
                            {{.where = {topic, partition}, .offset = offset}});
    }
  }

  void Flush() override {
    const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(kBankCallMs);
    for (const std::future<void>& settled : settled_) settled.wait_until(until);
  }

  Fate Commit() override {
    settled_.clear();
    for (int tries = 0; tries < kBankCommitTries; ++tries) {
      const Status committed = producer_->Commit(kBankCallMs);
      if (committed.ok()) return Fate::kCommitted;
      Tell("commit", committed.error());
      if (committed.error().code != ErrorCode::kTimeout) break;
    }
    Abort();
    return usable_ ? Fate::kAborted : Fate::kUnknown;
  }

  void Abort() override {
    settled_.clear();
    const Status aborted = producer_->Abort(kBankCallMs);
    usable_ = aborted.ok();
    if (!usable_) Tell("abort", aborted.error());
  }

  bool usable() const override { return usable_; }

 private:
  const std::unique_ptr<client::TransactionalProducer> producer_;
  std::vector<std::future<void>> settled_;  // one for each record of the transaction
  bool usable_ = true;
};

class GrpcReader final : public BankReader {
 public:
  GrpcReader(client::Client& client, std::string topic)
      : client_(client), topic_(std::move(topic)), consumer_(client, {}) {}

  void ReadFrom(const Offsets& offsets) override {
    for (const auto& [partition, offset] : offsets) consumer_.Assign({topic_, partition}, offset);
  }

  std::optional<Offsets> Committed(const Offsets& partitions) override {
    auto committed = client_.CommittedOffsets(kGrpcName, kBankCallMs);
    if (!committed.ok()) {
      Tell("committed offsets", committed.error());
      return std::nullopt;
    }
    Offsets offsets = partitions;
    for (auto& [partition, offset] : offsets) offset = (*committed)[{topic_, partition}];
    return offsets;
  }

  std::optional<std::vector<SeenRecord>> Poll() override {
    std::vector<SeenRecord> seen;
    while (seen.size() < kGrpcMostPolled) {
      const auto polled = consumer_.Poll(seen.empty() ? 200 : 0);
      if (!polled.ok()) {
        Tell("poll", polled.error());
        return std::nullopt;
      }
      if (polled->records.empty()) break;
      for (const Record& record : polled->records) {
        seen.push_back({polled->where.partition, record.offset, record.value.value_or(""),
                        record.key.value_or("")});
      }
    }
    return seen;
  }

  Offsets Positions() const override {
    Offsets positions;
    for (const client::TopicPartition& where : consumer_.assignment()) {
      positions[where.partition] = consumer_.Position(where).value_or(0);
    }
    return positions;
  }

 private:
  client::Client& client_;
  const std::string topic_;
  client::Consumer consumer_;
};

class GrpcApi final : public BankApi {
 public:
  explicit GrpcApi(client::Client& client) : client_(client) {}

  std::string name() const override { return kGrpcName; }

  std::unique_ptr<BankWriter> NewWriter(const std::string& transactional_id) override {
    auto made = client::TransactionalProducer::Make(
        client_,
        {.transactional_id = transactional_id,
         .transaction_timeout_ms = kBankTransactionMs,
         .producer = {.linger_ms = 2, .delivery_timeout_ms = kBankTransactionMs}},
        2 * kBankCallMs);
    if (made.ok()) return std::make_unique<GrpcWriter>(*std::move(made));
    Tell("init", made.error());
    return nullptr;
  }

  std::unique_ptr<BankReader> NewReader(const std::string& topic) override {
    return std::make_unique<GrpcReader>(client_, topic);
  }

 private:
  client::Client& client_;
};

}  // namespace

std::unique_ptr<BankApi> MakeGrpcBankApi(client::Client& client) {
  return std::make_unique<GrpcApi>(client);
}

}  // namespace jangada::chaos
