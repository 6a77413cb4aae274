// PartitionQueues: the queues of one partition. Where the replica leads, it opens and closes them
// in the log as the cluster's metadata says, and has a QueueLeader for each. A partition whose
// topic has no queue pays nothing for it.
//
// On the partition's shard. All calls fail with the errors of Partition. A queue that is not open
// here yet delivers no records, and no member holds any.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "server/partition/offset_finder.h"
#include "server/partition/partition_core.h"
#include "server/partition/queues/requests.h"
#include "server/partition/queues/run_counts.h"
#include "server/partition/records_end.h"

namespace jangada::server {
struct QueueInfo;
}

namespace jangada::server::queues {

class QueueLeader;

class PartitionQueues {
 public:
  PartitionQueues(const PartitionCore& core, OffsetFinder& finder, ReadLog read);
  ~PartitionQueues();
  PartitionQueues(const PartitionQueues&) = delete;
  PartitionQueues& operator=(const PartitionQueues&) = delete;

  /// The replica is ready to lead, or the metadata has changed the topic or its queues.
  void Follow();
  void OnTransferBegins();
  void OnLeadershipLost();
  /// The queue was opened, reset or closed in the log.
  void OnReplaced(uint64_t id);
  void OnSettled(const SettleQueue& command);
  void OnLogChanged();
  /// Adds the runs of the applied state to the node's count.
  void CountRuns() { run_counts_.Update(); }
  /// Whether a queue reads the topic in which records wait for the dates in their headers.
  bool HeedsDueDates();

  void Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done);
  /// True: there may be records. False: the time is up.
  void Watch(WatchQueue request, Callback<Result<bool>> done);
  void Acknowledge(const AcknowledgeRecords& request, Callback<Result<Acknowledged>> done);
  /// kUnavailable: the queue is not open here yet. kFailedPrecondition: a reset would drop dead
  /// letters that are not written yet.
  void Execute(const QueueOrder& order, Callback<Result<QueueOutcome>> done);
  /// `queue`: empty for all.
  void AddBacklogs(const std::string& queue, std::vector<QueueBacklog>& out) const;

 private:
  struct Wanted {
    std::shared_ptr<const QueueInfo> queue;
    int64_t start_ms = 0;
  };

  struct Handover {
    std::vector<HandedLock> locks;
    int64_t applied_us = 0;
  };

  std::map<uint64_t, Wanted> WantedQueues() const;
  std::unique_ptr<QueueLeader> NewLeader(uint64_t id, const QueueInfo& queue);
  void Reconcile(bool is_current);
  void DropLeadersInTrash();
  void ConfirmMetadata();
  void ReconcileLater();
  void Open(uint64_t id, const Wanted& wanted);
  void FindStart(const QueueOrder& order, bool read_committed, Callback<Result<int64_t>> done);
  void Reset(const std::string& name, int64_t start, Callback<Result<QueueOutcome>> done);
  /// No leader of the queue may run from now until the command is applied.
  Status Propose(uint64_t id, const PartitionCommand& command, Callback<Result<Proposed>> done);
  /// nullptr: the queue is not open.
  Result<QueueLeader*> Find(const std::string& name) const;

  const PartitionCore& core_;
  OffsetFinder& finder_;
  const ReadLog read_;
  RunCounts run_counts_{core_};
  std::map<uint64_t, Handover> handovers_;  // of the queues whose last command had locks
  std::optional<bool> heeds_due_dates_;     // cached until the next Follow

  // Where it leads; else empty.
  std::map<std::string, std::unique_ptr<QueueLeader>> leaders_;
  std::set<uint64_t> changing_;  // their start is looked up, or their command is under way
  bool is_reconcile_scheduled_ = false;
  Lifetime term_;  // restarts when the replica ceases to lead
};

}  // namespace jangada::server::queues
