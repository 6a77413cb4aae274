// Prints each record of the topic "orders" at least once, as a member of the group "billing".
//
//   bill_orders NODE...
//
// SIGTERM or Ctrl-C ends it.
#include <jangada/client.h>
#include <jangada/group_consumer.h>

#include <atomic>
#include <csignal>
#include <iostream>
#include <string>
#include <vector>

using jangada::client::Client;
using jangada::client::GroupConsumer;
using jangada::client::GroupConsumerOptions;

int main(int argc, char** argv) {
  static std::atomic<bool> stopping = false;
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, [](int) { stopping = true; });

  const std::vector<std::string> nodes(argv + 1, argv + argc);
  const auto client = Client::Make({.bootstrap = nodes}).value();
  const GroupConsumerOptions options{
      .group = "billing", .topics = {"orders"}, .session_timeout_ms = 10'000};
  const auto consumer = GroupConsumer::Make(*client, options).value();
  while (!stopping) {
    const auto polled = consumer->Poll(500);  // also marks the previous poll's records as done
    if (!polled.ok()) {
      std::cerr << polled.error().message << "\n";
      return 1;
    }
    for (const jangada::Record& order : polled->records) {
      std::cout << order.value.value_or("") << "\n" << std::flush;  // bill it here
    }
  }
  const jangada::Status closed = consumer->Close(30'000);  // commits, and leaves the group
  if (!closed.ok()) std::cerr << closed.error().message << "\n";
  return closed.ok() ? 0 : 1;
}
