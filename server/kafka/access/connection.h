// Connection: what the handlers know of a client's connection.
#pragma once

#include <string>
#include <utility>

#include "server/kafka/access/listener_policy.h"

namespace jangada::server::kafka {

class Connection {
 public:
  explicit Connection(std::string address = {}) : address_(std::move(address)) {}

  const ListenerPolicy& listener() const { return listener_; }
  const std::string& address() const { return address_; }

 private:
  const ListenerPolicy listener_;
  const std::string address_;
};

}  // namespace jangada::server::kafka
