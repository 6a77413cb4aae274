// The calls of the service Trash (trash.proto), at any node. Blocks; one thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/client.h"

namespace jangada::client {

struct TrashView {
  struct Topic {
    std::string name;
    std::string id;
    int32_t partitions = 0;
    int32_t replicas = 0;
    int64_t deleted_at_ms = 0;
    std::vector<int32_t> lagging_partitions = {};  // only where replicas were checked
  };
  std::vector<Topic> topics;  // oldest first
  int64_t retention_ms = 0;   // 0: deleted topics are erased at once
};

/// Errors: the service's.
struct TrashCalls {
  Result<TrashView> List(bool check_replicas = false) const;
  /// `id` and `new_name` may be empty.
  Status Undelete(const std::string& name, const std::string& id,
                  const std::string& new_name) const;
  Status Purge(const std::string& name, const std::string& id) const;
  Status Erase(const std::string& name) const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client
