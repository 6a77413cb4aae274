// SelfReport: what only a node itself knows of its options and surroundings; a part of its
// NodeReport (status.proto). Plain values.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/troubles.h"

namespace jangada::server {

struct SelfReport {
  struct Listener {
    enum class Protocol : uint8_t { kKafka = 1, kGrpc = 2, kHttp = 3 };
    std::string name;
    Protocol protocol = Protocol::kKafka;
    std::string address;
    bool tls = false;
    bool external = false;
    bool local = false;
  };
  std::vector<troubles::Report> troubles;
  std::vector<Listener> listeners;
  std::map<std::string, std::string> shared_options;
  std::string last_end;
  bool is_only_seed_node = false;
};

}  // namespace jangada::server
