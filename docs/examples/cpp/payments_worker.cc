// A worker of the service that books payments: it reads the topic "payments" and writes an entry
// for each to "ledger".
//
//   payments_worker NODE[,NODE...] NAME
//
// Start two or more under different names; they share the partitions, also with the Python workers.
// The entries and the group's offsets are committed in one transaction, so each payment is booked
// once, whichever worker or node dies. SIGTERM or Ctrl-C ends a worker.
#include <jangada/client.h>
#include <jangada/group_consumer.h>
#include <jangada/transactional_producer.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

using jangada::Error;
using jangada::ErrorCode;
using jangada::Record;
using jangada::Status;
using jangada::client::Client;
using jangada::client::GroupConsumer;
using jangada::client::TopicPartition;
using jangada::client::TransactionalProducer;

namespace {

constexpr int64_t kTimeoutMs = 30'000;
constexpr int64_t kFeePercent = 2;

std::vector<std::string> SplitAtCommas(const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, ',');) parts.push_back(part);
  return parts;
}

int Fail(const Error& error) {
  std::cerr << "payments_worker: " << error.message << "\n";
  return 1;
}

// A real service would use a JSON library.
jangada::Result<std::string> EntryFor(const Record& record, const std::string& worker) {
  const std::string payment = record.value.value_or("");
  const std::string field = "\"cents\":";
  const size_t at = payment.find(field);
  if (at == std::string::npos || !payment.ends_with('}')) {
    return Error{ErrorCode::kInvalidArgument,
                 "offset " + std::to_string(record.offset) + " has no payment"};
  }
  const int64_t cents = std::strtoll(payment.c_str() + at + field.size(), nullptr, 10);
  return payment.substr(0, payment.size() - 1) +
         ", \"fee_cents\": " + std::to_string(cents * kFeePercent / 100) + ", \"worker\": \"" +
         worker + "\"}";
}

Status Work(GroupConsumer& consumer, TransactionalProducer& producer, const std::string& name,
            const std::atomic<bool>& stopping) {
  while (!stopping) {
    const auto polled = consumer.Poll(60'000);
    if (!polled.ok()) return polled.error();
    if (polled->records.empty()) continue;
    for (const Record& payment : polled->records) {
      if (!payment.value) continue;  // a tombstone
      const auto entry = EntryFor(payment, name);
      if (!entry.ok()) return entry.error();
      producer.Send("ledger", {.key = payment.key, .value = *entry});
    }
    Status booked = consumer.CommitTransaction(producer, kTimeoutMs);
    while (!booked.ok() && booked.error().code == ErrorCode::kTimeout && !stopping) {
      booked = consumer.CommitTransaction(producer, kTimeoutMs);
    }
    if (booked.ok()) continue;
    if (booked.error().code != ErrorCode::kTransactionAborted) return booked;
    std::cerr << booked.error().message << "\n";  // the consumer has gone back to what is committed
  }
  return consumer.Close(kTimeoutMs);
}

}  // namespace

int main(int count_of_words, char** words) {
  if (count_of_words != 3) return Fail({.message = "usage: payments_worker NODE[,NODE...] NAME"});
  const std::string name = words[2];
  // Before any thread starts, so that all inherit it: these signals go to sigwait below.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  auto made = Client::Make({.bootstrap = SplitAtCommas(words[1])});
  if (!made.ok()) return Fail(made.error());
  Client& client = **made;
  for (const char* topic : {"payments", "ledger"}) {
    const auto created = client.CreateTopic({.name = topic, .partitions = 3}, kTimeoutMs);
    if (!created.ok() && created.error().code != ErrorCode::kAlreadyExists)
      return Fail(created.error());
  }
  // The two time-outs say how long the others wait for a worker that was killed.
  auto producer = TransactionalProducer::Make(
      client, {.transactional_id = "booking-" + name, .transaction_timeout_ms = 10'000},
      kTimeoutMs);
  if (!producer.ok()) return Fail(producer.error());
  const auto on_assign = [&name](GroupConsumer& self, const std::vector<TopicPartition>&) {
    std::cout << name << " has " << self.assignment().size() << "\n" << std::flush;
  };
  auto consumer = GroupConsumer::Make(client, {.group = "booking",
                                               .topics = {"payments"},
                                               .auto_commit = false,
                                               .incremental = true,
                                               .session_timeout_ms = 6'000,
                                               .on_assign = on_assign});
  if (!consumer.ok()) return Fail(consumer.error());

  std::atomic<bool> stopping = false;
  std::thread listener([&] {
    int number = 0;
    sigwait(&signals, &number);
    stopping = true;
    (*consumer)->Wakeup();
  });
  const Status worked = Work(**consumer, **producer, name, stopping);
  kill(getpid(), SIGTERM);  // ends the listener, if it still waits
  listener.join();
  return worked.ok() ? 0 : Fail(worked.error());
}
