// A program of the C++ library that has every kind of stream open, and does nothing between the
// lines of its input. For each line it finishes the work that it holds, takes new work, and prints
// what it has seen. cpp_client_test.py drives it: idle_program ADDRESS ISSUER NAME SECRET
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jangada/client.h"
#include "jangada/group_consumer.h"
#include "jangada/producer.h"
#include "jangada/queue_worker.h"
#include "jangada/transactional_producer.h"

namespace jangada::client {
namespace {

constexpr int64_t kPatienceMs = 60'000;

/// Any error ends the process with its sentence. `name` is that of the topics, group and queue.
void Work(Client& client, const std::string& name) {
  int rebalances = 0;
  const auto count = [&rebalances](GroupConsumer&, const std::vector<TopicPartition>&) {
    ++rebalances;
  };
  Producer producer(client, {});
  const auto transactions =
      TransactionalProducer::Make(client, {.transactional_id = name}, kPatienceMs).value();
  const auto consumer = GroupConsumer::Make(client, {.group = name,
                                                     .topics = {name},
                                                     .on_assign = count,
                                                     .on_revoke = count,
                                                     .on_lost = count})
                            .value();
  const auto worker = QueueWorker::Make(client, {.queue = name + "-q", .topics = {name}}).value();
  std::optional<QueueDelivery> job;
  for (std::string line; std::getline(std::cin, line);) {
    if (job) {
      worker->Ack(*job).get().value();
      consumer->Commit(kPatienceMs).value();
      transactions->Commit(kPatienceMs).value();
    }
    transactions->Send(name + "-t", {.value = line});
    producer.Send(name, {.value = line}).get().value();
    ConsumedRecords polled;
    while (polled.records.empty()) polled = consumer->Poll(kPatienceMs).value();
    job = worker->Next(kPatienceMs).value();
    if (!job) return;
    std::cout << "polled=" << polled.records.size() << "@" << polled.records.front().offset
              << " rebalances=" << rebalances << " job=" << job->record.offset
              << " deliveries=" << job->delivery_count << '\n'
              << std::flush;
  }
  transactions->Commit(kPatienceMs).value();
}

}  // namespace
}  // namespace jangada::client

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() != 5) return 2;
  const jangada::client::ClientCredentials oidc{
      .issuer = words[2], .client_id = words[3], .client_secret = words[4]};
  const auto client =
      jangada::client::Client::Make({.bootstrap = {words[1]}, .security = {.oidc = oidc}}).value();
  jangada::client::Work(*client, words[3]);
}
