// What a queue has left to do in some topics: tells `jangada consume --queue` when it may end.
// Also how long the queue's locks last. Blocks; one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/cli/commands/consume_command.h"
#include "jangada/client.h"

namespace jangada::client {

struct QueueRest {
  int64_t waiting = 0;
  int64_t in_flight = 0;
  bool is_complete = true;   // every partition has answered
  std::string trouble = {};  // why it is not, or what holds up a partition
};

/// An error will last; those that may pass make it incomplete. So does an open transaction that
/// keeps the queue from the end of one of `ranges`.
Result<QueueRest> RestOfQueue(Client& client, const std::string& queue,
                              const std::vector<std::string>& topics, const ReadRanges& ranges,
                              int64_t timeout_ms);

struct QueueLocks {
  int64_t duration_ms = 0;
  bool are_renewed = true;
};

/// nullopt: the queue does not exist yet, or no node has answered.
std::optional<QueueLocks> LocksOfQueue(Client& client, const std::string& queue,
                                       int64_t timeout_ms);

}  // namespace jangada::client
