// The C++ loads of `scripts/bench.sh --interfaces`: each job with our library and with librdkafka,
// written as a user would. Prints what it has read and its processor time as JSON, or exits with 1.
#include <jangada/client.h>
#include <jangada/consumer.h>
#include <jangada/group_consumer.h>
#include <jangada/producer.h>
#include <jangada/queue_worker.h>
#include <jangada/transactional_producer.h>
#include <librdkafka/rdkafkacpp.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

namespace client = jangada::client;

constexpr int kTimeoutMs = 60'000;

struct Load {
  std::string job;
  std::vector<std::string> bootstrap;
  std::string topic;
  std::string group;  // also the name of a queue, or a transactional id
  std::string compression;
  std::vector<std::pair<std::string, std::string>> headers;
  int32_t partitions = 0;
  int32_t in_flight = 1;
  int64_t per_transaction = 1;
  int64_t wanted = 0;
  std::vector<std::pair<std::optional<std::string>, std::string>> lines;  // keys and values to send

  int64_t records = 0;
  size_t value_bytes = 0;

  bool writes() const { return job == "produce" || job == "transact"; }
  bool is_over() const { return records >= wanted; }
  bool ends_transaction() const { return records % per_transaction == 0 || is_over(); }
  void Count(size_t bytes) {
    ++records;
    value_bytes += bytes;
  }
};

void Require(bool holds, std::string_view otherwise) {
  if (holds) return;
  std::cerr << "interface_load: " << otherwise << '\n';
  std::exit(1);
}

void ReadLines(const std::string& path, Load& load) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    const size_t tab = line.find('\t');
    if (tab == std::string::npos) {
      load.lines.emplace_back(std::nullopt, line);
    } else {
      load.lines.emplace_back(line.substr(0, tab), line.substr(tab + 1));
    }
  }
}

// ---- our library; value() ends the program at an error ----

template <typename Producer, typename AfterEach>
void SendLines(Producer& producer, Load& load, AfterEach after_each) {
  for (const auto& [key, value] : load.lines) {
    jangada::Record record{.key = key, .value = value};
    for (const auto& [name, text] : load.headers) record.headers.push_back({name, text});
    producer.Send(load.topic, std::move(record), nullptr);
    load.Count(value.size());
    after_each();
  }
}

template <typename Consumer>
void PollAll(Consumer& consumer, Load& load) {
  while (!load.is_over()) {
    const auto polled = consumer.Poll(kTimeoutMs).value();
    Require(!polled.records.empty(), "no record came");
    for (const auto& record : polled.records) load.Count(record.value ? record.value->size() : 0);
  }
}

void RunJangada(Load& load) {
  const auto cluster = client::Client::Make({.bootstrap = load.bootstrap}).value();
  if (load.job == "produce") {
    const auto compression =
        load.compression == "zstd" ? jangada::Compression::kZstd : jangada::Compression::kNone;
    client::Producer producer(*cluster, {.compression = compression});
    SendLines(producer, load, [] {});
    Require(producer.Close(kTimeoutMs), "a record has failed");
  } else if (load.job == "transact") {
    const auto producer =
        client::TransactionalProducer::Make(*cluster, {.transactional_id = load.group}, kTimeoutMs)
            .value();
    SendLines(*producer, load, [&] {
      if (load.ends_transaction()) producer->Commit(kTimeoutMs).value();
    });
  } else if (load.job == "read") {
    client::Consumer consumer(*cluster, {});
    consumer.AssignTopic(load.topic, client::Start::Earliest());
    PollAll(consumer, load);
  } else if (load.job == "group") {
    const auto consumer =
        client::GroupConsumer::Make(*cluster, {.group = load.group, .topics = {load.topic}})
            .value();
    PollAll(*consumer, load);
    consumer->Close(kTimeoutMs).value();
  } else {
    const auto worker = client::QueueWorker::Make(*cluster, {.queue = load.group,
                                                             .topics = {load.topic},
                                                             .max_in_flight = load.in_flight})
                            .value();
    while (!load.is_over()) {
      const auto job = worker->Next(kTimeoutMs).value();
      if (!job) return Require(false, "no job came");
      load.Count(job->record.value ? job->record.value->size() : 0);
      worker->Ack(*job);
    }
    worker->Close(kTimeoutMs).value();
  }
}

// ---- librdkafka ----

template <typename Handle>
std::unique_ptr<Handle> Connect(const Load& load, std::map<std::string, std::string> settings) {
  for (const std::string& node : load.bootstrap) settings["bootstrap.servers"] += node + ",";
  const std::unique_ptr<RdKafka::Conf> conf(RdKafka::Conf::create(RdKafka::Conf::CONF_GLOBAL));
  std::string error;
  for (const auto& [name, value] : settings) {
    Require(conf->set(name, value, error) == RdKafka::Conf::CONF_OK, error);
  }
  std::unique_ptr<Handle> handle(Handle::create(conf.get(), error));
  Require(handle != nullptr, error);
  return handle;
}

void RequireNone(RdKafka::Error* returned) {
  const std::unique_ptr<RdKafka::Error> error(returned);
  if (error != nullptr) Require(false, error->str());
}

void ProduceWithKafka(Load& load) {
  const bool transacts = load.job == "transact";
  std::map<std::string, std::string> settings = {{"enable.idempotence", "true"},
                                                 {"compression.type", load.compression}};
  if (transacts) settings["transactional.id"] = load.group;
  const auto producer = Connect<RdKafka::Producer>(load, settings);
  if (transacts) RequireNone(producer->init_transactions(kTimeoutMs));
  for (auto& [key, value] : load.lines) {
    if (transacts && load.ends_transaction()) RequireNone(producer->begin_transaction());
    RdKafka::Headers* const headers = load.headers.empty() ? nullptr : RdKafka::Headers::create();
    for (const auto& [name, text] : load.headers) headers->add(name, text);
    const auto error = producer->produce(  // it takes the headers over
        load.topic, RdKafka::Topic::PARTITION_UA,
        RdKafka::Producer::RK_MSG_COPY | RdKafka::Producer::RK_MSG_BLOCK, value.data(),
        value.size(), key ? key->data() : nullptr, key ? key->size() : 0, 0, headers, nullptr);
    if (error != RdKafka::ERR_NO_ERROR) Require(false, RdKafka::err2str(error));
    load.Count(value.size());
    if (transacts && load.ends_transaction()) RequireNone(producer->commit_transaction(kTimeoutMs));
  }
  Require(producer->flush(kTimeoutMs) == RdKafka::ERR_NO_ERROR, "records are left");
}

void ConsumeWithKafka(Load& load) {
  // By default it waits half a second at a partition's end, and a second when its queue is full.
  const auto consumer = Connect<RdKafka::KafkaConsumer>(
      load, {{"group.id", load.group},
             {"auto.offset.reset", "earliest"},
             {"enable.auto.commit", load.job == "group" ? "true" : "false"},
             {"fetch.wait.max.ms", "10"},
             {"queued.min.messages", "10000000"},
             {"queued.max.messages.kbytes", "2000000"}});
  if (load.job == "group") {
    consumer->subscribe({load.topic});
  } else {
    std::vector<RdKafka::TopicPartition*> partitions;
    for (int32_t partition = 0; partition < load.partitions; ++partition) {
      partitions.push_back(RdKafka::TopicPartition::create(load.topic, partition, 0));
    }
    consumer->assign(partitions);
    RdKafka::TopicPartition::destroy(partitions);
  }
  while (!load.is_over()) {
    const std::unique_ptr<RdKafka::Message> message(consumer->consume(kTimeoutMs));
    if (message->err() != RdKafka::ERR_NO_ERROR) Require(false, message->errstr());
    load.Count(message->len());
  }
  consumer->close();
}

}  // namespace

int main(int argc, char** argv) {
  Load load;
  std::string library, file;
  CLI::App app;
  app.add_option("library", library)->required()->check(CLI::IsMember({"jangada", "librdkafka"}));
  app.add_option("job", load.job)
      ->required()
      ->check(CLI::IsMember({"produce", "transact", "read", "group", "work"}));
  app.add_option("topic", load.topic)->required();
  app.add_option("--bootstrap", load.bootstrap)->required()->delimiter(',');
  app.add_option("--records", load.wanted)->required();
  app.add_option("--partitions", load.partitions)->required();
  app.add_option("--file", file, "a record a line, with a tab behind a key");
  app.add_option("--group", load.group);
  app.add_option("--compression", load.compression)->check(CLI::IsMember({"none", "zstd"}));
  app.add_option("--header", load.headers, "NAME VALUE");
  app.add_option("--per-transaction", load.per_transaction)->check(CLI::PositiveNumber);
  app.add_option("--in-flight", load.in_flight, "of a worker");
  CLI11_PARSE(app, argc, argv);
  if (load.writes()) ReadLines(file, load);
  const std::clock_t before = std::clock();
  if (library == "jangada") {
    RunJangada(load);
  } else {
    load.writes() ? ProduceWithKafka(load) : ConsumeWithKafka(load);
  }
  std::cout << R"({"records": )" << load.records << R"(, "value_bytes": )" << load.value_bytes
            << R"(, "client_seconds": )"
            << static_cast<double>(std::clock() - before) / CLOCKS_PER_SEC << "}\n";
}
