// Sends each line of its input to the topic "orders". The first word, the customer, is the key.
//
//   send_orders NODE...
//
// Exit: 0 if every order was acknowledged.
#include <jangada/client.h>
#include <jangada/producer.h>

#include <iostream>
#include <string>
#include <vector>

using jangada::client::Client;
using jangada::client::Producer;

int main(int argc, char** argv) {
  const std::vector<std::string> nodes(argv + 1, argv + argc);
  const auto client = Client::Make({.bootstrap = nodes}).value();

  Producer producer(*client, {});
  for (std::string order; std::getline(std::cin, order);) {
    const std::string customer = order.substr(0, order.find(' '));
    producer.Send("orders", {.key = customer, .value = order}, nullptr);
  }
  return producer.Close(120'000) ? 0 : 1;  // the library prints why records have failed
}
