// Sends a notice for each payment of the topic "payments", as a worker of the queue "notifiers".
// Any number of them may run, however few partitions the topic has.
//
//   payments_notifier NODE COUNT
//
// Ends after COUNT notices. A payment without an account is rejected.
#include <jangada/client.h>
#include <jangada/queue_worker.h>

#include <cstdlib>
#include <iostream>
#include <optional>
#include <string>

using jangada::client::Client;
using jangada::client::QueueDelivery;
using jangada::client::QueueWorker;

namespace {

int Fail(const std::string& sentence) {
  std::cerr << "payments_notifier: " << sentence << "\n";
  return 1;
}

bool Notify(const jangada::Record& payment) {
  std::cout << payment.key.value_or("") << " " << payment.value.value_or("") << "\n" << std::flush;
  return std::cout.good();
}

}  // namespace

int main(int count_of_words, char** words) {
  if (count_of_words != 3) return Fail("usage: payments_notifier NODE COUNT");
  auto client = Client::Make({.bootstrap = {words[1]}});
  if (!client.ok()) return Fail(client.error().message);
  auto made = QueueWorker::Make(**client, {.queue = "notifiers", .topics = {"payments"}});
  if (!made.ok()) return Fail(made.error().message);
  QueueWorker& worker = **made;

  for (auto left = std::strtol(words[2], nullptr, 10); left > 0;) {
    const auto next = worker.Next(60'000);
    if (!next.ok()) return Fail(next.error().message);
    const std::optional<QueueDelivery>& job = *next;
    if (!job) continue;
    if (!job->record.key) {
      worker.Reject(*job);
    } else if (Notify(job->record)) {
      worker.Ack(*job);  // does not block; .get() would wait for the sync
      --left;
    } else {
      worker.Retry(*job, 5'000);
    }
  }
  const jangada::Status closed = worker.Close(10'000);
  return closed.ok() ? 0 : Fail(closed.error().message);
}
