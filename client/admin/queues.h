// The operator's calls of the service Queue (queue.proto), at any node. Blocks; one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/client.h"
#include "jangada/v1/queue.pb.h"

namespace jangada::client {

struct DeadJob {
  TopicPartition where;
  Record record;
  std::string reason;
  std::string unreadable = {};  // why the record has only its offset; empty: it is whole
};

/// Errors: the service's.
struct QueueCalls {
  Status Create(const v1::CreateQueueRequest& request) const;
  Status Alter(const v1::AlterQueueRequest& request) const;
  Result<v1::ListQueuesResponse> List() const;
  Result<v1::DescribeQueueResponse> Describe(const std::string& queue) const;
  Result<v1::ResetQueueResponse> Reset(const v1::ResetQueueRequest& request) const;
  /// Not repeated after a lost answer: a second one would not name the records that are gone.
  Result<v1::RedriveQueueResponse> Redrive(const v1::RedriveQueueRequest& request) const;
  /// From `from_offset` on; at most `most`, and fewer only if there are no more.
  Result<std::vector<DeadJob>> ListDead(const std::string& queue, const TopicPartition& where,
                                        int64_t from_offset, size_t most) const;
  Result<v1::ResolveDeadRecordsResponse> Resolve(
      const v1::ResolveDeadRecordsRequest& request) const;
  Status Delete(const std::string& queue) const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client
