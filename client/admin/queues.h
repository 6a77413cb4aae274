// The operator's calls of the service Queue (queue.proto), at any node. Blocks; one thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "jangada/client.h"
#include "jangada/v1/queue.pb.h"

namespace jangada::client {

/// Errors: the service's, and kUnsupportedVersion from a node that runs an older program.
struct QueueCalls {
  Status Create(const v1::CreateQueueRequest& request) const;
  Status Alter(const v1::AlterQueueRequest& request) const;
  Result<v1::ListQueuesResponse> List() const;
  Result<v1::DescribeQueueResponse> Describe(const std::string& queue) const;
  Result<v1::ResetQueueResponse> Reset(const v1::ResetQueueRequest& request) const;
  /// Not repeated after a lost answer: a second one would not name the records that are gone.
  Result<v1::RedriveQueueResponse> Redrive(const v1::RedriveQueueRequest& request) const;
  Status Delete(const std::string& queue) const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client
