// busy_client: the load of the chaos lab. One producer of librdkafka, without idempotence as it
// comes, writes to a topic of its own, at --rate or as fast as it is answered; a consumer beside it
// reads every record, judges its place (first_order.h), and has deleted what it has judged, for the
// lab's disks are small.
//
// It is steered as chaos_client is: `finish` on stdin ends the sending; then everything that was
// acknowledged must be read. `strike` says that leaders may change from now on: such a client goes
// on with the new one while the old one still owes it answers, so records of that moment come late
// (docs/reference/kafka.md); they are counted, not judged. Exit: 0 all was in order, 1 the
// cluster did not answer any more, 2 wrong arguments, 3 a record was lost, or stands before one
// that was sent earlier.
#include <librdkafka/rdkafka.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <iostream>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "tests/chaos/first_order.h"
#include "tests/chaos/kafka_settings.h"
#include "tests/chaos/progress.h"

namespace jangada::chaos {
namespace {

constexpr int64_t kMostUnread = 200'000;  // records; then the sender waits for the reader
constexpr int kFlushMs = 120'000;
constexpr int64_t kFinishMs = 120'000;
constexpr int64_t kDeleteEveryMs = 1'000;
constexpr int kAskMs = 5'000;
constexpr int kBurstMs = 50;  // with a rate, the records of this time are sent together

class BusyWorkload final : RdKafka::DeliveryReportCb {
 public:
  explicit BusyWorkload(const KafkaOptions& options)
      : options_(options),
        orders_(static_cast<size_t>(options.partitions)),
        next_offsets_(static_cast<size_t>(options.partitions)) {
    const auto sending = KafkaConf(
        options, {{"queue.buffering.max.kbytes", "65536"}, {"socket.timeout.ms", "60000"}});
    const auto reading = KafkaConf(options, {{"group.id", "chaos-busy-reader"},
                                             {"enable.auto.commit", "false"},
                                             {"auto.offset.reset", "earliest"}});
    std::string error;
    sending->set("dr_cb", static_cast<RdKafka::DeliveryReportCb*>(this), error);
    producer_.reset(RdKafka::Producer::create(sending.get(), error));
    consumer_.reset(RdKafka::KafkaConsumer::create(reading.get(), error));
    if (producer_ != nullptr && consumer_ != nullptr) return;
    std::cerr << "busy_client: " << error << std::endl;
    std::exit(2);
  }

  int Run() {
    Progress progress(counts_);
    std::thread reader([this] { Read(); });
    std::thread sender([this] { Send(); });
    for (std::string line; std::getline(std::cin, line) && line != "finish";) {
      if (line == "strike") strict_ = false;
    }
    stop_ = true;
    sender.join();
    const bool flushed = producer_->flush(kFlushMs) == RdKafka::ERR_NO_ERROR;
    const bool read = flushed && ReadToTheEnd();
    done_ = true;
    reader.join();
    int64_t copies = 0;
    for (const FirstOrder& order : orders_) copies += order.copies();
    progress.Say("note copies of records that were there already " + std::to_string(copies) +
                 ", records behind later ones since faults struck " + std::to_string(late_));
    if (wrong_) return 3;
    if (!read) std::cerr << "the cluster did not answer everything at the end" << std::endl;
    return read ? 0 : 1;
  }

 private:
  void Send() {
    std::vector<int64_t> sent(orders_.size());
    const int64_t began_ms = MonotonicMs();
    for (size_t turn = 0; !stop_; ++turn) {
      while (!stop_ && IsAheadOfRate(began_ms)) producer_->poll(kBurstMs);
      const size_t partition = turn % sent.size();
      const std::string value = ValueText(++sent[partition], options_.value_bytes);
      while (!stop_ &&
             (counts_.sent - counts_.polled > kMostUnread || !Produce(partition, value))) {
        producer_->poll(10);
      }
      ++counts_.sent;
      producer_->poll(0);
    }
  }

  bool IsAheadOfRate(int64_t began_ms) const {
    const int64_t bursts = (MonotonicMs() - began_ms) / kBurstMs;
    const double due = options_.rate * static_cast<double>(bursts * kBurstMs) / 1000;
    return options_.rate > 0 && static_cast<double>(counts_.sent) >= due;
  }

  bool Produce(size_t partition, const std::string& value) {
    std::string copy = value;
    return producer_->produce(options_.topic, static_cast<int32_t>(partition),
                              RdKafka::Producer::RK_MSG_COPY, copy.data(), copy.size(), nullptr, 0,
                              0, nullptr) == RdKafka::ERR_NO_ERROR;
  }

  void dr_cb(RdKafka::Message& message) override {
    if (message.err() != RdKafka::ERR_NO_ERROR) {
      ++(message.status() == RdKafka::Message::MSG_STATUS_NOT_PERSISTED ? counts_.failed
                                                                        : counts_.unknown);
      return;
    }
    ++counts_.acked;
    const std::lock_guard lock(mutex_);
    orders_[static_cast<size_t>(message.partition())].Acked(NumberOf(message, options_));
  }

  void Read() {
    std::map<int64_t, int64_t> begin;
    for (int32_t partition = 0; partition < options_.partitions; ++partition) begin[partition] = 0;
    Partitions all(options_.topic, begin);
    consumer_->assign(all.list());
    int64_t delete_at = MonotonicMs() + kDeleteEveryMs;
    while (!done_) {
      const std::unique_ptr<RdKafka::Message> message(consumer_->consume(100));
      if (message->err() == RdKafka::ERR_NO_ERROR) Judge(*message);
      if (MonotonicMs() < delete_at) continue;
      DeleteJudged();
      delete_at = MonotonicMs() + kDeleteEveryMs;
    }
    consumer_->close();
  }

  void Judge(const RdKafka::Message& message) {
    const auto partition = static_cast<size_t>(message.partition());
    ++counts_.polled;
    const std::lock_guard lock(mutex_);
    const std::optional<std::string> wrong = orders_[partition].Read(NumberOf(message, options_));
    next_offsets_[partition] = message.offset() + 1;
    if (!wrong) return;
    if (!strict_) {
      ++late_;
      return;
    }
    if (!wrong_.exchange(true)) {
      std::cerr << "partition " << partition << ", offset " << message.offset() << ": " << *wrong
                << std::endl;
    }
  }

  /// Whatever becomes of it: the next call deletes the more.
  void DeleteJudged() {
    rd_kafka_topic_partition_list_t* const list = rd_kafka_topic_partition_list_new(0);
    for (int32_t partition = 0; partition < options_.partitions; ++partition) {
      rd_kafka_topic_partition_list_add(list, options_.topic.c_str(), partition)->offset =
          next_offsets_[static_cast<size_t>(partition)];
    }
    rd_kafka_DeleteRecords_t* request = rd_kafka_DeleteRecords_new(list);
    rd_kafka_queue_t* const queue = rd_kafka_queue_new(consumer_->c_ptr());
    rd_kafka_DeleteRecords(consumer_->c_ptr(), &request, 1, nullptr, queue);
    if (rd_kafka_event_t* const event = rd_kafka_queue_poll(queue, kAskMs)) {
      rd_kafka_event_destroy(event);
    }
    rd_kafka_queue_destroy(queue);
    rd_kafka_DeleteRecords_destroy(request);
    rd_kafka_topic_partition_list_destroy(list);
  }

  /// All that was acknowledged. False: it took too long.
  bool ReadToTheEnd() {
    const int64_t deadline = MonotonicMs() + kFinishMs;
    std::optional<std::string> missing = "nothing was asked";
    while (missing && MonotonicMs() < deadline) {
      missing = Missing();
      if (missing) std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    if (missing) std::cerr << *missing << std::endl;
    return !missing;
  }

  std::optional<std::string> Missing() {
    for (size_t partition = 0; partition < orders_.size(); ++partition) {
      int64_t low = 0, high = 0;
      const RdKafka::ErrorCode error = producer_->query_watermark_offsets(
          options_.topic, static_cast<int32_t>(partition), &low, &high, kAskMs);
      if (error != RdKafka::ERR_NO_ERROR) return RdKafka::err2str(error);
      const std::lock_guard lock(mutex_);
      const std::string where = "partition " + std::to_string(partition);
      if (next_offsets_[partition] < high) return where + " is not read to its end";
      if (const auto lost = orders_[partition].Lost()) {
        wrong_ = true;
        std::cerr << where << ": record " << *lost << " was acknowledged and is lost" << std::endl;
      }
    }
    return std::nullopt;
  }

  const KafkaOptions& options_;
  Counts counts_;
  std::unique_ptr<RdKafka::Producer> producer_;
  std::unique_ptr<RdKafka::KafkaConsumer> consumer_;
  std::atomic<bool> stop_ = false;  // the sender
  std::atomic<bool> done_ = false;  // the reader
  std::atomic<bool> wrong_ = false;
  std::atomic<bool> strict_ = true;  // no leader has changed yet
  std::atomic<int64_t> late_ = 0;
  std::mutex mutex_;
  std::vector<FirstOrder> orders_;     // guarded by mutex_
  std::vector<int64_t> next_offsets_;  // written by the reader under mutex_
};

}  // namespace
}  // namespace jangada::chaos

int main(int argc, char** argv) {
  jangada::chaos::KafkaOptions options;
  options.topic = "chaos-busy";
  options.value_bytes = 1'000;
  options.rate = 0;
  CLI::App app("The load of the chaos lab; steered through stdin", "busy_client");
  app.add_option("-b,--bootstrap", options.bootstrap, "Nodes: HOST:PORT[,HOST:PORT...]")
      ->required();
  app.add_option("--topic", options.topic)->capture_default_str();
  app.add_option("--partitions", options.partitions)->capture_default_str();
  app.add_option("--rate", options.rate, "Records a second (default: no limit)")
      ->check(CLI::PositiveNumber);
  app.add_option("--value-bytes", options.value_bytes)->capture_default_str();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  return jangada::chaos::BusyWorkload(options).Run();
}
