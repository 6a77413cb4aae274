// The watched clients of our C++ library. libraries.py says how they are run. Each has a thread and
// a Client of its own. With one faulty node of three the library must return no error, so any error
// ends the program.
#include <chrono>
#include <cstdint>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "jangada/client.h"
#include "jangada/consumer.h"
#include "jangada/group_consumer.h"
#include "jangada/producer.h"
#include "jangada/queue_worker.h"

namespace jangada::client {
namespace {

constexpr std::chrono::milliseconds kSendInterval{500};
constexpr int64_t kPollMs = 1000;

// What one client works on.
struct Task {
  std::vector<std::string> addresses;
  std::string output;
  std::string feed;
  std::string name;
};

// A record was acknowledged, or one with this value was read.
void Report(const Task& task, const std::string& value = {}) {
  static std::mutex printing;
  const std::scoped_lock lock(printing);
  std::cout << task.name << ' ' << value << '\n' << std::flush;
}

void ReportAll(const Task& task, const ConsumedRecords& polled) {
  for (const Record& record : polled.records) Report(task, record.value.value_or(""));
}

void Produce(Client& client, const Task& task) {
  Producer producer(client, {});
  while (true) {
    producer.Send(task.output, {.value = "x"}).get().value();
    Report(task);
    std::this_thread::sleep_for(kSendInterval);
  }
}

void Read(Client& client, const Task& task) {
  Consumer consumer(client, {});
  consumer.AssignTopic(task.feed, Start::Earliest());
  while (true) ReportAll(task, consumer.Poll(kPollMs).value());
}

void BeMember(Client& client, const Task& task) {
  const auto member =
      GroupConsumer::Make(client, {.group = task.name, .topics = {task.feed}}).value();
  while (true) ReportAll(task, member->Poll(kPollMs).value());
}

void Work(Client& client, const Task& task) {
  const auto worker =
      QueueWorker::Make(client, {.queue = task.name, .topics = {task.feed}}).value();
  while (true) {
    const auto job = worker->Next(kPollMs).value();
    if (!job) continue;
    Report(task, job->record.value.value_or(""));
    worker->Ack(*job);  // if it fails, the job comes again
  }
}

std::vector<std::string> Split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, separator);) parts.push_back(part);
  return parts;
}

void Run(const std::vector<std::string>& arguments) {
  const std::map<std::string, void (*)(Client&, const Task&)> roles = {
      {"producer", Produce}, {"reader", Read}, {"member", BeMember}, {"worker", Work}};
  std::cout << "begin\n" << std::flush;
  std::vector<std::jthread> threads;
  for (size_t index = 3; index < arguments.size(); ++index) {
    const std::vector<std::string> role_and_name = Split(arguments[index], ':');
    const Task task{.addresses = Split(arguments[0], ','),
                    .output = arguments[1],
                    .feed = arguments[2],
                    .name = role_and_name.at(1)};
    threads.emplace_back([task, role = roles.at(role_and_name.at(0))] {
      const auto client = Client::Make({.bootstrap = task.addresses}).value();
      role(*client, task);
    });
  }
}

}  // namespace
}  // namespace jangada::client

int main(int argc, char** argv) { jangada::client::Run({argv + 1, argv + argc}); }
