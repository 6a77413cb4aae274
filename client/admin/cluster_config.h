// The calls of the service ClusterConfig (cluster_config.proto), at any node. Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/client.h"

namespace jangada::client {

struct ClusterOption {
  std::string key;
  std::string value;
  std::string source;  // "cluster", "node" or "default"
  std::string unit;
  std::string help;
};

/// Errors: the service's.
struct ClusterConfigCalls {
  Result<std::vector<ClusterOption>> List() const;
  Status Alter(const std::map<std::string, std::string>& values,
               const std::vector<std::string>& unset) const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client
