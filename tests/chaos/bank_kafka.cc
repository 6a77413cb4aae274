#include "tests/chaos/bank_kafka.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <future>
#include <iostream>
#include <thread>
#include <utility>

#include "tests/chaos/kafka_settings.h"
#include "tests/chaos/progress.h"

namespace jangada::chaos {
namespace {

constexpr const char* kKafkaName = "kafka";
constexpr size_t kKafkaMostPolled = 500;
/// librdkafka keeps one epoch for many transactions, so a request that it gave up on may fall into
/// a later one (KAFKA-17754). A transaction that took so long may have left such a request behind,
/// and its writer is replaced.
constexpr int64_t kSuspectMs = 1'000;
/// send_offsets_to_transaction can block for ever (tests/fixture/abandon.py). A silent node ends it
/// sooner: by the call's timeout, and then by that of a request, which is at most the
/// transaction's.
constexpr std::chrono::milliseconds kOffsetsAreBlockedAfter{kBankCallMs + (2 * kBankTransactionMs)};

using KafkaError = std::unique_ptr<RdKafka::Error>;
using GroupMetadata = std::shared_ptr<const RdKafka::ConsumerGroupMetadata>;

bool Succeeded(const std::string& what, const KafkaError& error) {
  if (error != nullptr) std::cerr << "kafka: " + what + ": " + error->str() + "\n";
  return error == nullptr;
}

std::string TextOf(const void* bytes, size_t size) {
  return bytes == nullptr ? std::string() : std::string(static_cast<const char*>(bytes), size);
}

template <class Handle>
std::unique_ptr<Handle> Create(const KafkaOptions& options, const Settings& settings) {
  std::string why;
  std::unique_ptr<Handle> handle(Handle::create(KafkaConf(options, settings).get(), why));
  if (handle != nullptr) return handle;
  std::cerr << "bank_client: " + why + "\n";
  std::exit(2);
}

class KafkaWriter final : public BankWriter {
 public:
  KafkaWriter(std::unique_ptr<RdKafka::Producer> producer, GroupMetadata group)
      : producer_(std::move(producer)), group_(std::move(group)) {}

  void Send(const std::string& topic, int32_t partition, std::optional<std::string> key,
            std::optional<std::string> value) override {
    Begin();
    const RdKafka::ErrorCode error = producer_->produce(
        topic, partition, RdKafka::Producer::RK_MSG_COPY, value ? value->data() : nullptr,
        value ? value->size() : 0, key ? key->data() : nullptr, key ? key->size() : 0, 0, nullptr);
    whole_ = whole_ && error == RdKafka::ERR_NO_ERROR;
  }

  void AddOffsets(const std::string& topic, const Offsets& offsets) override {
    Begin();
    std::packaged_task<KafkaError()> call([producer = producer_, group = group_, topic, offsets] {
      Partitions list(topic, {offsets.begin(), offsets.end()});
      return KafkaError(
          producer->send_offsets_to_transaction(list.list(), group.get(), kBankCallMs));
    });
    std::future<KafkaError> outcome = call.get_future();
    std::thread caller(std::move(call));
    is_blocked_ = outcome.wait_for(kOffsetsAreBlockedAfter) != std::future_status::ready;
    if (is_blocked_) {
      std::cerr << "kafka: abandoned send_offsets_to_transaction, which outlasted its timeouts\n";
      caller.detach();
    } else {
      caller.join();
    }
    if (is_blocked_ || !Succeeded("offsets", outcome.get())) whole_ = usable_ = false;
  }

  void Flush() override {
    if (!is_blocked_) producer_->flush(kBankCallMs);
  }

  Fate Commit() override {
    if (!whole_) {
      Abort();
      return Fate::kAborted;
    }
    for (int tries = 0; tries < kBankCommitTries; ++tries) {
      const KafkaError error(producer_->commit_transaction(kBankCallMs));
      if (Succeeded("commit", error)) {
        End();
        return Fate::kCommitted;
      }
      if (!error->is_retriable()) break;
    }
    usable_ = false;  // librdkafka's abort succeeds also where the commit had
    return Fate::kUnknown;
  }

  void Abort() override {
    if (is_blocked_) return;  // its successor's start aborts the transaction
    if (!Succeeded("abort", KafkaError(producer_->abort_transaction(kBankCallMs)))) usable_ = false;
    End();
  }

  bool usable() const override { return usable_; }

 private:
  void Begin() {
    if (std::exchange(open_, true)) return;
    began_ms_ = MonotonicMs();
    whole_ = Succeeded("begin", KafkaError(producer_->begin_transaction()));
  }

  void End() {
    open_ = false;
    usable_ = usable_ && MonotonicMs() - began_ms_ < kSuspectMs;
    producer_->poll(0);
  }

  const std::shared_ptr<RdKafka::Producer> producer_;  // also kept by an abandoned call
  const GroupMetadata group_;
  int64_t began_ms_ = 0;
  bool open_ = false;
  bool whole_ = true;  // the library took everything of the transaction
  bool usable_ = true;
  bool is_blocked_ = false;
};

class KafkaReader final : public BankReader {
 public:
  KafkaReader(std::unique_ptr<RdKafka::KafkaConsumer> consumer, std::string topic)
      : consumer_(std::move(consumer)), topic_(std::move(topic)) {}
  ~KafkaReader() override { consumer_->close(); }

  void ReadFrom(const Offsets& offsets) override {
    positions_ = offsets;
    Partitions list(topic_, {offsets.begin(), offsets.end()});
    consumer_->assign(list.list());
  }

  std::optional<Offsets> Committed(const Offsets& partitions) override {
    std::map<int64_t, int64_t> committed(partitions.begin(), partitions.end());
    std::string why;
    if (!AskCommitted(*consumer_, topic_, kBankCallMs, &committed, &why)) {
      std::cerr << "kafka: committed offsets: " + why + "\n";
      return std::nullopt;
    }
    Offsets offsets = partitions;
    for (auto& [partition, offset] : offsets) offset = std::max<int64_t>(committed[partition], 0);
    return offsets;
  }

  std::optional<std::vector<SeenRecord>> Poll() override {
    std::vector<SeenRecord> seen;
    while (seen.size() < kKafkaMostPolled) {
      const std::unique_ptr<RdKafka::Message> message(consumer_->consume(seen.empty() ? 200 : 0));
      if (message->err() == RdKafka::ERR_NO_ERROR) {
        seen.push_back({message->partition(), message->offset(),
                        TextOf(message->payload(), message->len()),
                        TextOf(message->key_pointer(), message->key_len())});
        positions_[message->partition()] = message->offset() + 1;
      } else if (message->err() == RdKafka::ERR__PARTITION_EOF) {
        int64_t& position = positions_[message->partition()];
        position = std::max(position, message->offset());
      } else if (message->err() == RdKafka::ERR__BAD_MSG) {
        std::cerr << "kafka: poll: " + message->errstr() + "\n";
        return std::nullopt;
      } else {
        break;  // nothing came, or the library tries again by itself
      }
    }
    return seen;
  }

  Offsets Positions() const override { return positions_; }

 private:
  const std::unique_ptr<RdKafka::KafkaConsumer> consumer_;
  const std::string topic_;
  Offsets positions_;
};

class KafkaApi final : public BankApi {
 public:
  explicit KafkaApi(const std::string& bootstrap) {
    options_.bootstrap = bootstrap;
    options_.group = kKafkaName;
    const std::unique_ptr<RdKafka::KafkaConsumer> consumer = NewConsumer();
    group_.reset(consumer->groupMetadata());
    consumer->close();
  }

  std::string name() const override { return kKafkaName; }

  std::unique_ptr<BankWriter> NewWriter(const std::string& transactional_id) override {
    auto producer = Create<RdKafka::Producer>(
        options_, {{"transactional.id", transactional_id},
                   {"transaction.timeout.ms", std::to_string(kBankTransactionMs)},
                   {"linger.ms", "2"}});
    if (!Succeeded("init", KafkaError(producer->init_transactions(2 * kBankCallMs))))
      return nullptr;
    return std::make_unique<KafkaWriter>(std::move(producer), group_);
  }

  std::unique_ptr<BankReader> NewReader(const std::string& topic) override {
    return std::make_unique<KafkaReader>(NewConsumer(), topic);
  }

 private:
  std::unique_ptr<RdKafka::KafkaConsumer> NewConsumer() const {
    Settings settings = GroupSettings(options_);
    settings["isolation.level"] = "read_committed";
    settings["enable.partition.eof"] = "true";
    return Create<RdKafka::KafkaConsumer>(options_, settings);
  }

  KafkaOptions options_;
  GroupMetadata group_;  // of a reader that is no member
};

}  // namespace

std::unique_ptr<BankApi> MakeKafkaBankApi(const std::string& bootstrap) {
  return std::make_unique<KafkaApi>(bootstrap);
}

}  // namespace jangada::chaos
