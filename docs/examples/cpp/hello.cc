// Writes one record to the topic "orders", and prints the first records that it reads back.
//
//   hello NODE...
//
// To stay short it calls value() on each result, which ends the program if that is an error.
#include <jangada/client.h>
#include <jangada/consumer.h>
#include <jangada/producer.h>

#include <iostream>
#include <string>
#include <vector>

using jangada::client::Client;
using jangada::client::Consumer;
using jangada::client::Producer;
using jangada::client::Start;

int main(int argc, char** argv) {
  const std::vector<std::string> nodes(argv + 1, argv + argc);
  const auto client = Client::Make({.bootstrap = nodes}).value();
  Producer producer(*client, {});
  const auto ack = producer.Send("orders", {.key = "bob", .value = "3 pears"}).get().value();
  std::cout << "synced on a majority at offset " << ack.offset << "\n";

  Consumer consumer(*client, {});
  consumer.AssignTopic("orders", Start::Earliest());
  const auto polled = consumer.Poll(60'000).value();
  for (const auto& record : polled.records) std::cout << record.value.value_or("") << "\n";
}
