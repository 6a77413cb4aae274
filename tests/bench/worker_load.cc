// Workers of the C++ library accept so many jobs of a queue, whose topic has its name, and always
// fail those with the key "failing". Prints the jobs a second, from the first one on.
#include <jangada/client.h>
#include <jangada/queue_worker.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

struct Load {
  std::string node;
  std::string queue;
  int workers = 1;
  int32_t in_flight = 1;
  int work_ms = 0;
  int64_t jobs = 0;

  std::atomic<int64_t> accepted = 0;
  Clock::time_point first = {};
  Clock::time_point last = {};
};

void Work(jangada::client::Client& client, Load& load) {
  const auto worker =
      jangada::client::QueueWorker::Make(
          client, {.queue = load.queue, .topics = {load.queue}, .max_in_flight = load.in_flight})
          .value();
  while (load.accepted < load.jobs) {
    const auto job = worker->Next(100).value();
    if (!job) continue;
    std::this_thread::sleep_for(std::chrono::milliseconds(load.work_ms));
    if (job->record.key == "failing") {
      worker->Retry(*job);
      continue;
    }
    worker->Ack(*job);
    const int64_t number = ++load.accepted;
    if (number == 1) load.first = Clock::now();
    if (number == load.jobs) load.last = Clock::now();
  }
}

}  // namespace

int main(int argc, char** argv) {
  Load load;
  CLI::App app;
  app.add_option("node", load.node)->required();
  app.add_option("queue", load.queue)->required();
  app.add_option("--jobs", load.jobs)->required();
  app.add_option("--workers", load.workers);
  app.add_option("--in-flight", load.in_flight, "of each worker");
  app.add_option("--work-ms", load.work_ms);
  CLI11_PARSE(app, argc, argv);
  const auto client = jangada::client::Client::Make({.bootstrap = {load.node}}).value();
  {
    std::vector<std::jthread> threads(static_cast<size_t>(load.workers));
    for (std::jthread& thread : threads) thread = std::jthread([&] { Work(*client, load); });
  }
  const std::chrono::duration<double> taken = load.last - load.first;
  std::cout << static_cast<double>(load.jobs) / taken.count() << '\n';
}
