// A worker of the C++ library that writes down what it gets and accepts: see
// tests/interop/queues.py for how this is run.
#include <jangada/client.h>
#include <jangada/queue_worker.h>
#include <poll.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string>
#include <thread>

namespace {

using jangada::client::QueueDelivery;

// NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
std::string Setting(const char* name) { return std::getenv(name); }

bool MustLeave() {
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return poll(&input, 1, 0) > 0;
}

void Note(const char* event, const QueueDelivery& job) {
  std::ofstream(Setting("JOURNAL"), std::ios::app)
      << Setting("NAME") << ' ' << event << ' ' << job.where.partition << ' ' << job.record.offset
      << '\n';
}

void Work(jangada::client::QueueWorker& worker, const QueueDelivery& job) {
  Note("got", job);
  std::this_thread::sleep_for(std::chrono::milliseconds(std::stoi(Setting("WORK_MS"))));
  const auto& value = job.record.value;
  if (value == "reject") {
    worker.Reject(job);
  } else if (value == "fail" || (value == "retry" && job.delivery_count == 1)) {
    worker.Retry(job);
  } else {
    Note("accepting", job);
    if (worker.Ack(job).get().ok()) Note("accepted", job);
  }
}

}  // namespace

int main() {
  const std::string topic = Setting("TOPIC");
  const auto client =
      jangada::client::Client::Make({.bootstrap = jangada::client::BootstrapFromEnvironment()})
          .value();
  const auto worker =
      jangada::client::QueueWorker::Make(*client, {.queue = topic, .topics = {topic}}).value();
  while (!MustLeave()) {
    if (const auto job = worker->Next(200).value()) Work(*worker, *job);
  }
  return worker->Close(60'000).ok() ? 0 : 1;
}
