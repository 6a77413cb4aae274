// What the queues of a partition use of their node.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/partition/queues/run_budget.h"

namespace jangada::server {
struct Requester;
}

namespace jangada::server::queues {

/// What all queues on a node hold together. Any thread.
struct QueueMemory {
  /// On a node with ample memory. A run takes about 80 bytes in a replica, and 200 more in a
  /// leader.
  static constexpr size_t kMaxRuns = 2'000'000;
  /// Leaders keep the batches whose records they are delivering. This many bytes are allowed for
  /// each run of the limit.
  static constexpr size_t kKeptBytesOfRun = 128;

  explicit QueueMemory(size_t max_runs = kMaxRuns) : runs(max_runs) {}

  size_t max_kept_bytes() const { return runs.limit() * kKeptBytesOfRun; }

  RunBudget runs;
  std::atomic<size_t> kept_bytes = 0;
};

/// Holds a queue's dead letters to the rights and the quota of the user who named their topic. Any
/// thread.
class LetterGate {
 public:
  virtual ~LetterGate() = default;

  /// kPermissionDenied, kThrottled: the letters must wait.
  virtual Status Admit(const Requester& writer, const std::string& topic) = 0;
  virtual void Charge(const Requester& writer, size_t bytes) = 0;
};

/// Each call is made on the shard of the group `from`, and is one attempt. `done` runs on that
/// shard, in a later turn.
class QueueHost {
 public:
  virtual ~QueueHost() = default;

  virtual ClusterMetadataPtr metadata() const = 0;
  /// Whether metadata() holds all that the cluster had decided before this node started.
  virtual bool IsMetadataCurrent() const = 0;
  /// Afterwards metadata() holds all that the cluster had decided before the call.
  virtual void AwaitCurrentMetadata(GroupId from, Callback<Status> done) = 0;
  virtual void AllocateProducerId(GroupId from, Callback<Result<int64_t>> done) = 0;
  /// Appends a batch at the leader of `target`. The errors are those of Partition::Append.
  virtual void SendDeadLetters(GroupId from, GroupId target, Bytes batch,
                               Callback<Status> done) = 0;
};

}  // namespace jangada::server::queues
