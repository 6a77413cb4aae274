// DeadLetterWriter: writes the dead letters of a queue's archiving records, one batch at a time. It
// copies the records, logs the DeadLetterBatch, sends it until the target has it, and only then
// archives the records. While the target is unavailable, the records wait. On the partition's
// shard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/busy_mark.h"
#include "base/steps.h"
#include "base/timer.h"
#include "server/partition/queues/dead_letters.h"
#include "server/partition/queues/settle_journal.h"

namespace jangada::server::queues {

class DeadLetterWriter {
 public:
  DeadLetterWriter(QueueCore& core, SettleJournal& journal);
  DeadLetterWriter(const DeadLetterWriter&) = delete;
  DeadLetterWriter& operator=(const DeadLetterWriter&) = delete;

  /// Begins the next batch, unless one is under way.
  void Poll();
  /// The last error, once several writes in a row have failed; otherwise empty.
  std::string stall_reason() const;

 private:
  struct Target {
    GroupId group;
    size_t max_batch_bytes = 0;
  };
  struct Producer {
    int64_t id = 0;
    int32_t sequence = 0;
    GroupId target;
  };

  DeadLetterOrigin origin() const { return {core_.applied().name, core_.partition.where()}; }
  Result<Target> FindTarget() const;
  bool IsBatchOutdated() const;
  /// Asks the node's LetterGate.
  Status Admit(GroupId target) const;
  void WriteBatch(const std::vector<int64_t>& offsets);
  // The steps of WriteBatch.
  Status CollectRecords(const std::vector<int64_t>& offsets);
  void CopyRecords(const Next& next);
  void EnsureProducer(const Next& next);
  void LogBatch(const Next& next);
  void SendBatch(const Next& next);

  void CopyFrom(Result<FetchResult> read, const Next& next);
  Status OnSent(const Status& sent);
  void EndBatch();
  void BackOff(const Error& why);

  QueueCore& core_;
  SettleJournal& journal_;
  std::optional<DeadLetterBatch> logged_batch_;  // committed, or about to be
  std::optional<Producer> producer_;             // of this leader
  BusyMark writing_;
  // Of the batch under way.
  Target target_;
  bool copies_records_ = false;
  std::vector<DeadRecord> records_;
  size_t copied_ = 0;  // of `records_`

  Backoff backoff_;
  Timer backoff_timer_{core_.executor()};
  std::string last_failure_;
};

}  // namespace jangada::server::queues
