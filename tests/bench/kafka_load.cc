// kafka_load: a load generator over librdkafka that favours nobody, for comparing brokers that
// speak Kafka's protocol. Each subcommand prints one JSON object.
//
//   create    a topic; leaders    who leads its partitions
//   produce   records of random bytes: as fast as they are acknowledged (closed loop), or at a rate
//             (open loop: the latency of a record counts from the moment at which it was to be
//             sent, whether or not the generator was late); SIGUSR1 ends it early. In a closed
//             loop also in transactions
//   consume   everything of a topic from its beginning, by assignment
//   follow    new records for some seconds, and how long stamped ones took from their producer
//
// Exit: 0 everything was acknowledged or read, 1 not, 2 wrong arguments.
#include <librdkafka/rdkafkacpp.h>
#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "tests/bench/kafka_topic.h"
#include "tests/bench/payloads.h"

namespace {

using Json = nlohmann::json;
using std::chrono::microseconds;
using std::chrono::steady_clock;

int64_t NowUs() {
  return std::chrono::duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

double OwnCpuSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

[[noreturn]] void GiveUp(const std::string& why) {
  std::fprintf(stderr, "kafka_load: %s\n", why.c_str());
  std::exit(1);
}

/// Takes what a call of transactions returns.
void Require(const char* call, RdKafka::Error* returned) {
  const std::unique_ptr<RdKafka::Error> error(returned);
  if (error != nullptr) GiveUp(std::string(call) + ": " + error->str());
}

using Settings = std::map<std::string, std::string>;

std::unique_ptr<RdKafka::Conf> ConfOf(Settings settings) {
  settings.insert(CommonSettings().begin(), CommonSettings().end());
  std::unique_ptr<RdKafka::Conf> conf(RdKafka::Conf::create(RdKafka::Conf::CONF_GLOBAL));
  std::string error;
  for (const auto& [key, value] : settings) {
    if (conf->set(key, value, error) != RdKafka::Conf::CONF_OK) GiveUp(error);
  }
  return conf;
}

/// Nearest rank over sorted values.
double PercentileMs(const std::vector<uint32_t>& sorted_us, double fraction) {
  if (sorted_us.empty()) return 0;
  const auto rank =
      static_cast<size_t>(std::ceil(fraction * static_cast<double>(sorted_us.size())));
  return sorted_us[std::max<size_t>(rank, 1) - 1] / 1000.0;
}

// ---- produce ----

struct ProduceOptions {
  std::string bootstrap, topic;
  size_t record_bytes = 1024;
  double seconds = 0;  // 0: ten, or as long as the records take
  double warmup_seconds = 0;
  int64_t records = 0;  // 0: as many as fit the seconds
  double rate = 0;      // records a second; 0: closed loop
  double linger_ms = 5;
  size_t batch_bytes = 128 << 10;
  int64_t batch_records = 1'000'000;
  size_t in_flight_bytes = 32 << 20;
  int32_t round_robin = 0;  // records go to so many partitions in turn; 0: librdkafka chooses
  bool idempotent = false;
  bool text = false;
  std::string compression = "none";
  int64_t keys = 0;      // records have one of so many keys in turn; 0: none
  bool stamped = false;  // a record's key is the moment at which it was due
  /// A transaction is committed when it is so old; 0: after one record; below 0: there are none.
  double commit_ms = -1;

  bool transactional() const { return commit_ms >= 0; }
};

/// Shorter times between two acknowledgements of a partition are not listed.
constexpr int64_t kPauseUs = 30'000;

constexpr int kTransactionCallMs = 60'000;

std::atomic<bool> stop_asked = false;

/// What became of the records, seen from librdkafka's thread that tells of deliveries.
class Deliveries final : public RdKafka::DeliveryReportCb {
 public:
  void dr_cb(RdKafka::Message& message) override {
    const int64_t now_us = NowUs();
    if (message.err() != RdKafka::ERR_NO_ERROR) {
      ++failed_;
      last_error_ = message.errstr();
      return;
    }
    ++acknowledged_;
    const auto began_us = reinterpret_cast<intptr_t>(message.msg_opaque());
    if (began_us >= timed_from_us_) {
      latencies_us_.push_back(static_cast<uint32_t>(std::max<int64_t>(now_us - began_us, 0)));
    }
    // From one acknowledgement to the next, over the partition that waited longest.
    int64_t& last_us = last_us_[message.partition()];
    if (last_us != 0 && now_us - last_us > longest_gap_us_) longest_gap_us_ = now_us - last_us;
    if (last_us != 0 && now_us - last_us > kPauseUs) {
      pauses_.push_back({message.partition(), last_us, now_us});
    }
    last_us = now_us;
    if (first_us_ == 0) first_us_ = now_us;
  }

  /// The latencies of earlier records do not count.
  void TimeFrom(int64_t us) { timed_from_us_ = us; }

  Json Report(double seconds, size_t record_bytes) {
    std::sort(latencies_us_.begin(), latencies_us_.end());
    const auto acknowledged = static_cast<double>(acknowledged_);
    return {{"acknowledged", acknowledged_},
            {"failed", failed_},
            {"last_error", last_error_},
            {"seconds", seconds},
            {"mb_per_s", acknowledged * static_cast<double>(record_bytes) / seconds / 1e6},
            {"records_per_s", acknowledged / seconds},
            {"longest_gap_ms", static_cast<double>(longest_gap_us_) / 1000},
            {"first_acknowledgement_us", first_us_},
            {"p50_ms", PercentileMs(latencies_us_, 0.5)},
            {"p99_ms", PercentileMs(latencies_us_, 0.99)},
            {"p999_ms", PercentileMs(latencies_us_, 0.999)}};
  }
  /// [partition, from, to], in microseconds of the monotonic clock.
  const Json& pauses() const { return pauses_; }
  bool all_well() const { return failed_ == 0 && acknowledged_ > 0; }

 private:
  int64_t timed_from_us_ = 0;
  int64_t acknowledged_ = 0;
  int64_t failed_ = 0;
  std::string last_error_;
  int64_t first_us_ = 0;
  int64_t longest_gap_us_ = 0;
  std::map<int32_t, int64_t> last_us_;
  std::vector<uint32_t> latencies_us_;
  Json pauses_ = Json::array();
};

class Load {
 public:
  explicit Load(const ProduceOptions& options)
      : options_(options), payloads_(options.record_bytes, options.text) {
    const auto conf = ConfOf(
        {{"bootstrap.servers", options.bootstrap},
         {"acks", "all"},
         {"compression.type", options.compression},
         {"log_level", "2"},
         {"reconnect.backoff.ms", "20"},
         {"reconnect.backoff.max.ms", "100"},
         {"linger.ms", std::to_string(options.linger_ms)},
         {"batch.size", std::to_string(options.batch_bytes)},
         {"batch.num.messages", std::to_string(options.batch_records)},
         {"queue.buffering.max.messages", "1000000"},
         {"queue.buffering.max.kbytes", std::to_string(options.in_flight_bytes >> 10)},
         {"message.timeout.ms", "120000"},
         {"transaction.timeout.ms", "120000"},
         {"enable.idempotence", options.idempotent || options.transactional() ? "true" : "false"},
         // Pauses are measured with the default: a refresh that falls into one cuts it short by
         // luck.
         {"topic.metadata.refresh.interval.ms", options.round_robin > 0 ? "300000" : "1000"},
         // As a record would otherwise stick to one partition for a whole batch, and only so long.
         {"sticky.partitioning.linger.ms", "10"}});
    std::string error;
    if (options.transactional()) conf->set("transactional.id", "kafka_load", error);
    conf->set("dr_cb", &deliveries_, error);
    producer_.reset(RdKafka::Producer::create(conf.get(), error));
    if (producer_ == nullptr) GiveUp(error);
  }

  int Run() {
    LearnTopic();
    if (options_.transactional()) Require("init", producer_->init_transactions(kTransactionCallMs));
    deliveries_.TimeFrom(NowUs() + static_cast<int64_t>(options_.warmup_seconds * 1e6));
    const double cpu_before = OwnCpuSeconds();
    const int64_t began_us = NowUs();
    options_.transactional() ? SendInTransactions(began_us) : SendWhilePolling(began_us);
    const bool flushed = producer_->flush(120'000) == RdKafka::ERR_NO_ERROR;
    const double seconds = static_cast<double>(NowUs() - began_us) / 1e6;
    Json report = deliveries_.Report(seconds, options_.record_bytes);
    if (options_.round_robin > 0) report["pauses"] = deliveries_.pauses();
    if (options_.transactional()) {
      report["transactions_per_s"] = static_cast<double>(transactions_) / seconds;
    }
    report["client_cpu_seconds"] = OwnCpuSeconds() - cpu_before;
    std::printf("%s\n", report.dump().c_str());
    return flushed && deliveries_.all_well() ? 0 : 1;
  }

 private:
  /// Of a topic that it is told of while it connects, librdkafka may hear a second later only.
  void LearnTopic() {
    std::string error;
    const std::unique_ptr<RdKafka::Topic> topic(
        RdKafka::Topic::create(producer_.get(), options_.topic, nullptr, error));
    if (topic == nullptr) GiveUp(error);
    RdKafka::Metadata* metadata = nullptr;
    if (producer_->metadata(false, topic.get(), &metadata, 10'000) == RdKafka::ERR_NO_ERROR) {
      delete metadata;
    }
  }

  bool IsOver(int64_t began_us, int64_t sent) const {
    if (stop_asked) return true;
    if (options_.records > 0 && sent >= options_.records) return true;
    return options_.seconds > 0 &&
           static_cast<double>(NowUs() - began_us) / 1e6 >= options_.seconds;
  }

  void SendWhilePolling(int64_t began_us) {
    std::atomic<bool> over = false;
    std::thread poller([&] {
      while (!over) producer_->poll(10);
    });
    options_.rate > 0 ? SendAtRate(began_us) : SendAsAcknowledged(began_us);
    over = true;
    poller.join();  // flush tells of deliveries itself, and one thread at a time may
  }

  /// Without a second thread: a commit flushes, and would wait for deliveries that the other took.
  void SendInTransactions(int64_t began_us) {
    for (int64_t sent = 0; !IsOver(began_us, sent); ++transactions_) {
      Require("begin", producer_->begin_transaction());
      const int64_t commit_us = NowUs() + static_cast<int64_t>(options_.commit_ms * 1000);
      do {
        Send(NowUs());
        ++sent;
      } while (NowUs() < commit_us && !IsOver(began_us, sent));
      Require("commit", producer_->commit_transaction(kTransactionCallMs));
    }
  }

  void SendAsAcknowledged(int64_t began_us) {
    // Blocks while as much is under way as may be.
    for (int64_t sent = 0; !IsOver(began_us, sent); ++sent) Send(NowUs());
  }

  /// Sleeps until the next record is due, never spins; those that fell due meanwhile go at once.
  void SendAtRate(int64_t began_us) {
    for (int64_t sent = 0; !IsOver(began_us, sent); ++sent) {
      const auto due_us =
          began_us + static_cast<int64_t>(static_cast<double>(sent) * 1e6 / options_.rate);
      std::this_thread::sleep_until(steady_clock::time_point(microseconds(due_us)));
      Send(due_us);
    }
  }

  void Send(int64_t due_us) {
    if (options_.round_robin > 0) partition_ = (partition_ + 1) % options_.round_robin;
    std::string key;
    if (options_.keys > 0) key = std::to_string(key_ = (key_ + 1) % options_.keys);
    if (options_.stamped) key = std::to_string(due_us);
    // Not copied, for the generator shares the processor with what it measures.
    const auto produce = [&] {
      return producer_->produce(options_.topic, partition_,
                                options_.transactional() ? 0 : RdKafka::Producer::RK_MSG_BLOCK,
                                payloads_.Next(), options_.record_bytes,
                                key.empty() ? nullptr : key.data(), key.size(), 0,
                                reinterpret_cast<void*>(due_us));
    };
    RdKafka::ErrorCode error = produce();
    for (; error == RdKafka::ERR__QUEUE_FULL; error = produce()) producer_->poll(10);
    if (error != RdKafka::ERR_NO_ERROR) GiveUp("produce: " + RdKafka::err2str(error));
  }

  const ProduceOptions options_;
  int32_t partition_ = RdKafka::Topic::PARTITION_UA;
  int64_t key_ = 0;
  int64_t transactions_ = 0;  // that are committed
  Payloads payloads_;
  Deliveries deliveries_;
  std::unique_ptr<RdKafka::Producer> producer_;
};

// ---- consume ----

struct Reader {
  std::unique_ptr<RdKafka::KafkaConsumer> consumer;
  int32_t partitions = 0;
};

Reader ReadFrom(const std::string& bootstrap, const std::string& topic, int64_t offset) {
  const auto conf =
      ConfOf({{"bootstrap.servers", bootstrap},
              {"group.id", "kafka_load"},
              {"enable.auto.commit", "false"},
              {"enable.partition.eof", "true"},
              // By default librdkafka waits half a second at a partition's end, and
              // up to a second whenever its queue is full.
              {"fetch.wait.max.ms", offset == RdKafka::Topic::OFFSET_END ? "500" : "10"},
              {"queued.min.messages", "10000000"},
              {"queued.max.messages.kbytes", "2000000"},
              {"fetch.message.max.bytes", "1048576"}});
  std::string error;
  std::unique_ptr<RdKafka::KafkaConsumer> consumer(
      RdKafka::KafkaConsumer::create(conf.get(), error));
  if (consumer == nullptr) GiveUp(error);
  const auto partitions = static_cast<int32_t>(LeadersOf(bootstrap, topic).size());
  if (partitions == 0) GiveUp("there is no topic " + topic);
  std::vector<RdKafka::TopicPartition*> all;
  for (int32_t partition = 0; partition < partitions; ++partition) {
    all.push_back(RdKafka::TopicPartition::create(topic, partition, offset));
  }
  consumer->assign(all);
  RdKafka::TopicPartition::destroy(all);
  return {std::move(consumer), partitions};
}

int Follow(const std::string& bootstrap, const std::string& topic, double seconds) {
  const Reader reader = ReadFrom(bootstrap, topic, RdKafka::Topic::OFFSET_END);
  std::vector<uint32_t> took_us;
  for (const int64_t end_us = NowUs() + static_cast<int64_t>(seconds * 1e6); NowUs() < end_us;) {
    const std::unique_ptr<RdKafka::Message> message(reader.consumer->consume(100));
    if (message->err() != RdKafka::ERR_NO_ERROR || message->key() == nullptr) continue;
    took_us.push_back(static_cast<uint32_t>(NowUs() - std::stoll(*message->key())));
  }
  std::sort(took_us.begin(), took_us.end());
  const Json report = {{"p50_ms", PercentileMs(took_us, 0.5)},
                       {"p99_ms", PercentileMs(took_us, 0.99)}};
  std::printf("%s\n", report.dump().c_str());
  reader.consumer->close();
  return took_us.empty() ? 1 : 0;
}

/// Reads all partitions from their beginnings to the ends that they had when it began.
int Consume(const std::string& bootstrap, const std::string& topic) {
  const auto [consumer, partitions] = ReadFrom(bootstrap, topic, RdKafka::Topic::OFFSET_BEGINNING);
  const double cpu_before = OwnCpuSeconds();
  int64_t began_us = 0;  // with the first record: connecting is not consuming
  int64_t records = 0, bytes = 0;
  for (int32_t ended = 0; ended < partitions;) {
    const std::unique_ptr<RdKafka::Message> message(consumer->consume(30'000));
    if (message->err() == RdKafka::ERR__PARTITION_EOF) {
      ++ended;
    } else if (message->err() == RdKafka::ERR_NO_ERROR) {
      if (records++ == 0) began_us = NowUs();
      bytes += static_cast<int64_t>(message->len());
    } else {
      GiveUp("consume: " + message->errstr());
    }
  }
  const double seconds = static_cast<double>(NowUs() - began_us) / 1e6;
  const Json report = {{"records", records},
                       {"bytes", bytes},
                       {"seconds", seconds},
                       {"mb_per_s", static_cast<double>(bytes) / seconds / 1e6},
                       {"client_cpu_seconds", OwnCpuSeconds() - cpu_before}};
  std::printf("%s\n", report.dump().c_str());
  consumer->close();
  return records > 0 ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app{"A load generator over librdkafka; prints JSON."};
  app.require_subcommand(1);
  ProduceOptions options;
  int32_t partitions = 6, replicas = 3;
  std::vector<std::pair<std::string, std::string>> configs;
  const auto add = [&](const char* name, const char* about) {
    CLI::App* command = app.add_subcommand(name, about);
    command->add_option("--bootstrap", options.bootstrap, "HOST:PORT,...")->required();
    command->add_option("--set", CommonSettings(), "KEY VALUE of librdkafka");
    command->add_option("--topic", options.topic)->required();
    return command;
  };
  CLI::App* create = add("create", "Makes a topic and waits until all of it has leaders");
  create->add_option("--partitions", partitions);
  create->add_option("--replicas", replicas);
  create->add_option("--config", configs, "KEY VALUE, of the topic");
  CLI::App* produce = add("produce", "Sends records of random bytes");
  produce->add_option("--record-bytes", options.record_bytes);
  produce->add_option("--seconds", options.seconds);
  produce->add_option("--records", options.records, "with --seconds, whichever ends first");
  produce->add_option("--warmup-seconds", options.warmup_seconds, "latencies count after this");
  produce->add_option("--rate", options.rate, "records a second; without it, closed loop");
  produce->add_option("--linger-ms", options.linger_ms);
  produce->add_option("--batch-bytes", options.batch_bytes);
  produce->add_option("--batch-records", options.batch_records);
  produce->add_option("--in-flight-bytes", options.in_flight_bytes);
  produce->add_option("--round-robin", options.round_robin,
                      "over so many partitions, and list their pauses");
  produce->add_flag("--idempotent", options.idempotent);
  produce->add_flag("--text", options.text, "like a log, in place of random bytes");
  produce->add_option("--compression", options.compression);
  produce->add_option("--keys", options.keys, "records have one of so many keys");
  produce->add_flag("--stamped", options.stamped, "for `follow`")->excludes("--keys");
  produce->add_option("--commit-ms", options.commit_ms, "in transactions; 0: of one record each")
      ->check(CLI::NonNegativeNumber)
      ->excludes("--rate");
  CLI::App* leaders = add("leaders", "Prints the node that leads each partition, -1 for none");
  CLI::App* consume = add("consume", "Reads a topic from its beginning");
  CLI::App* follow = add("follow", "Times stamped records from their producer to here");
  follow->add_option("--seconds", options.seconds)->required();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  if (create->parsed()) {
    const std::string error = CreateTopic(options.bootstrap, options.topic, partitions, replicas,
                                          {configs.begin(), configs.end()});
    if (!error.empty()) GiveUp(error);
    return 0;
  }
  if (leaders->parsed()) {
    std::printf("%s\n", Json(LeadersOf(options.bootstrap, options.topic)).dump().c_str());
    return 0;
  }
  if (consume->parsed()) return Consume(options.bootstrap, options.topic);
  if (follow->parsed()) return Follow(options.bootstrap, options.topic, options.seconds);
  if (options.seconds == 0 && options.records == 0) options.seconds = 10;
  std::signal(SIGUSR1, [](int) { stop_asked = true; });
  return Load(options).Run();
}
