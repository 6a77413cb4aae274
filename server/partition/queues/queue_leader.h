// QueueLeader: serves one queue in one partition, while this replica leads. Its parts share a
// QueueCore: the Acquirer acquires records for workers, the SettleJournal logs their settlements,
// the DeadLetterWriter writes dead letters, and the Redriver makes dead records available again. No
// timer runs while the queue is idle. On the partition's shard; a `done` must not destroy it.
#pragma once

#include <cstdint>
#include <utility>

#include "base/busy_mark.h"
#include "base/timer.h"
#include "server/partition/queues/acquirer.h"
#include "server/partition/queues/backlog_tracker.h"
#include "server/partition/queues/dead_letter_writer.h"
#include "server/partition/queues/redriver.h"
#include "server/partition/queues/watchers.h"

namespace jangada::server::queues {

class QueueLeader {
 public:
  QueueLeader(const PartitionCore& partition, ReadLog read, uint64_t id, const QueueInfo& queue);
  ~QueueLeader();
  QueueLeader(const QueueLeader&) = delete;
  QueueLeader& operator=(const QueueLeader&) = delete;

  uint64_t id() const { return core_.id; }
  void UpdateConfig(const QueueConfig& config);
  /// Records were appended to the log, or its start was trimmed.
  void OnLogChanged();
  /// The topic is in the trash, so workers can no longer acknowledge the records that they hold.
  void OnTrashed();

  void Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done);
  void Watch(WatchQueue request, Watchers::Done done);
  void Acknowledge(const AcknowledgeRecords& request, Callback<Result<Acknowledged>> done);
  void Redrive(Callback<Result<QueueOutcome>> done) { redriver_.Redrive(std::move(done)); }
  QueueBacklog Backlog();

 private:
  void SchedulePoll();
  void Poll();
  void CatchUpWithTime();
  void WakeWatchers(int64_t now_us);
  void CleanUp(int64_t now_us);
  void ArmTimer(int64_t now_us);

  QueueCore core_;
  SettleJournal journal_{core_};
  Acquirer acquirer_{core_, journal_};
  DeadLetterWriter dead_letter_writer_{core_, journal_};
  Redriver redriver_{core_, journal_, acquirer_};
  BacklogTracker backlog_{core_};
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
