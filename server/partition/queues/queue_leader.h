// QueueLeader: serves one queue in one partition, while this replica leads. Its parts share a
// QueueCore: the Acquirer acquires records for workers, the SettleJournal logs their settlements,
// the DeadLetterWriter writes dead letters, the Redriver lists, redrives and discards dead records,
// and the KeyOrder holds records behind their keys. No timer runs while the queue is idle. On the
// partition's shard; a `done` must not destroy it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/busy_mark.h"
#include "base/timer.h"
#include "server/partition/queues/acquirer.h"
#include "server/partition/queues/backlog_tracker.h"
#include "server/partition/queues/backlog_trend.h"
#include "server/partition/queues/dead_letter_writer.h"
#include "server/partition/queues/longest_delay.h"
#include "server/partition/queues/redriver.h"
#include "server/partition/queues/watchers.h"

namespace jangada::server::queues {

class QueueLeader {
 public:
  QueueLeader(const PartitionCore& partition, ReadLog read, uint64_t id, const QueueInfo& queue,
              const RunBudget& partition_runs);
  ~QueueLeader();
  QueueLeader(const QueueLeader&) = delete;
  QueueLeader& operator=(const QueueLeader&) = delete;

  uint64_t id() const { return core_.id; }
  void Update(const QueueInfo& queue);
  /// Passes the locks of gRPC workers on to the partition's next leader.
  void HandOver();
  /// REQUIRES: it has served no call yet.
  void Inherit(const std::vector<HandedLock>& locks, int64_t since_us);
  /// One of its commands was applied.
  void OnCommitted(const SettleQueue& command) {
    if (order_) order_->OnCommitted(command);
  }
  /// Records were appended to the log, or its start was trimmed.
  void OnLogChanged();
  /// The topic is in the trash, so workers can no longer acknowledge the records that they hold.
  void OnTrashed();

  void Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done);
  void Watch(WatchQueue request, Watchers::Done done);
  void Acknowledge(const AcknowledgeRecords& request, Callback<Result<Acknowledged>> done);
  Redriver& redriver() { return redriver_; }
  QueueBacklog Backlog();

 private:
  bool MustKeepOrder() const;
  void RestartOrder();
  void SchedulePoll();
  void Poll();
  void CatchUpWithTime();
  void WakeWatchers(int64_t now_us);
  void CleanUp(int64_t now_us);
  void ArmTimer(int64_t now_us);

  QueueCore core_;
  SettleJournal journal_{core_};
  std::optional<KeyOrder> order_;
  Acquirer acquirer_{core_, journal_, order_};
  DeadLetterWriter dead_letter_writer_{core_, journal_};
  Redriver redriver_{core_, journal_, acquirer_, order_};
  BacklogTracker backlog_{core_};
  BacklogTrend trend_{core_.applied()};
  LongestDelay longest_delay_{core_};
  Watchers watchers_;

  BusyMark poll_scheduled_;
  Timer timer_{core_.executor()};
  int64_t timer_at_us_ = 0;
  size_t next_wakes_ = 1;
  int64_t wake_more_at_us_ = 0;  // 0: no woken worker is awaited
  int64_t clean_up_at_us_ = 0;   // 0: nothing has happened since the last clean-up
  bool was_asked_ = false;       // to acquire, since the last clean-up
};

}  // namespace jangada::server::queues
