// What the workers of a queue ask of its coordinator, and its answer: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/queue_view.h"
#include "server/groups/requests.h"

namespace jangada::server {

struct QueueHeartbeat {
  static constexpr int32_t kLeaves = -1;

  std::string queue;
  std::string member = {};  // empty: the queue is only to read the topics
  int32_t epoch = 0;        // of the last assignment that the member got; 0: it joins
  std::optional<std::vector<std::string>> topics = {};  // nullopt: as before
  std::string client_id = {};
  std::string client_host = {};
  std::string owner = {};
  /// A queue that it creates begins at the beginning and reads committed records, as our other
  /// readers do.
  bool by_grpc = false;
  std::optional<int64_t> start_ms = {};  // see QueueChange
};

struct QueueAssignment {
  GroupError error = GroupError::kNone;
  std::string message = {};
  int32_t epoch = 0;
  int32_t interval_ms = 0;
  std::optional<std::vector<AssignedPartitions>> partitions = {};  // nullopt: as before
};

}  // namespace jangada::server
