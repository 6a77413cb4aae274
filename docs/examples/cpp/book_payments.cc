// A test to run under `jangada dev --faults all`: books payments, and checks that the topic
// "ledger" has each of them exactly once.
//
//   book_payments naive|right SECONDS
//
// Exit: 1 at the first wrong entry, else 0 after that time or after SIGTERM.
#include <jangada/client.h>
#include <jangada/consumer.h>
#include <jangada/producer.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <string>

using jangada::ErrorCode;
using jangada::client::BootstrapFromEnvironment;
using jangada::client::Client;
using jangada::client::Consumer;
using jangada::client::Producer;
using jangada::client::Start;

namespace {

constexpr int kTimeoutMs = 120'000;  // outlasts any fault

// Wrong: a send that has failed may have been written.
void BookNaively(Producer& plain_producer, const std::string& payment) {
  while (!plain_producer.Send("ledger", {.value = payment}).get().ok()) {
    std::cout << "sending payment " << payment << " again\n";
  }
}

// Right: an idempotent producer, which is the default, retries without writing twice.
void Book(Producer& producer, const std::string& payment) {
  producer.Send("ledger", {.value = payment}).get().value();  // an error ends the test
}

// Whether the ledger holds the payments from `first` to before `end`, each once, and no more.
bool LedgerIsExact(Client& client, Consumer& ledger, int first, int end) {
  const auto end_offset = client.EndOffsets("ledger", kTimeoutMs).value().at({"ledger", 0});
  int expected = first;
  while (ledger.Position({"ledger", 0}).value_or(0) < end_offset) {  // offsets may have holes
    for (const auto& entry : ledger.Poll(100).value().records) {
      const int payment = std::stoi(entry.value.value_or(""));
      if (payment < expected) std::cout << "FAILED: payment " << payment << " was booked twice\n";
      if (payment != expected++) return false;
    }
  }
  return expected == end;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string mode = argc == 3 ? argv[1] : "";
  if ((mode != "naive" && mode != "right") || std::getenv("JANGADA_BOOTSTRAP") == nullptr) {
    std::cerr << "usage: jangada dev --nodes 3 --faults all -- book_payments naive|right SECONDS\n";
    return 2;
  }
  const bool is_naive = mode == "naive";
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(std::stoi(argv[2]));
  static std::atomic<bool> stopping = false;
  std::signal(SIGTERM, [](int) { stopping = true; });

  const auto client = Client::Make({.bootstrap = BootstrapFromEnvironment()}).value();
  const auto created = client->CreateTopic({.name = "ledger", .partitions = 1}, kTimeoutMs);
  // If the answer to the first try is lost, the library's second try finds the topic.
  if (!created.ok() && created.error().code != ErrorCode::kAlreadyExists) created.value();
  Producer producer(*client, {.idempotent = !is_naive});
  Consumer ledger(*client, {});
  ledger.AssignTopic("ledger", Start::Earliest());

  const auto book = is_naive ? BookNaively : Book;
  int booked = 0;
  while (booked == 0 || (!stopping && std::chrono::steady_clock::now() < deadline)) {
    const int first = booked;
    while (booked < first + 100) book(producer, std::to_string(booked++));
    if (!LedgerIsExact(*client, ledger, first, booked)) return 1;
  }
  std::cout << "passed: " << booked << " payments, each booked once\n";
}
