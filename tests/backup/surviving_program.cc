// A group's member and a queue's worker of the C++ library, on the topic "orders". It does one step
// for each line of its input, and prints one line. survivors_test.py drives it through a restore:
// surviving_program ADDRESS
#include <iostream>
#include <string>
#include <vector>

#include "jangada/client.h"
#include "jangada/group_consumer.h"
#include "jangada/queue_worker.h"

namespace jangada::client {
namespace {

constexpr int64_t kPatienceMs = 120'000;

/// An error of the member ends the process with its sentence.
void Work(Client& client) {
  const auto member =
      GroupConsumer::Make(client, {.group = "members", .topics = {"orders"}}).value();
  const auto worker = QueueWorker::Make(client, {.queue = "workers", .topics = {"orders"}}).value();
  QueueDelivery job;
  for (std::string step; std::getline(std::cin, step);) {
    if (step == "poll") {
      const ConsumedRecords polled = member->Poll(kPatienceMs).value();
      for (const Record& record : polled.records) std::cout << record.value.value_or("") << ' ';
    } else if (step == "take") {
      job = worker->Next(kPatienceMs).value().value_or(QueueDelivery());
      std::cout << job.record.value.value_or("");
    } else {
      std::cout << (worker->Ack(job).get().ok() ? "accepted" : "refused");
    }
    std::cout << '\n' << std::flush;
  }
}

}  // namespace
}  // namespace jangada::client

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() != 2) return 2;
  const auto client = jangada::client::Client::Make({.bootstrap = {words[1]}}).value();
  jangada::client::Work(*client);
}
