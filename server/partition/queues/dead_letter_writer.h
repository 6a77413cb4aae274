// DeadLetterWriter: writes the dead letters of a queue's condemned records, one batch at a time. It
// copies the records, logs the DeadLetterBatch, sends it until the target has it, and only then
// buries them. While the target is unavailable they wait. On the partition's shard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/partition/queues/dead_letters.h"
#include "server/partition/queues/settle_journal.h"

namespace jangada::server::queues {

class DeadLetterWriter {
 public:
  DeadLetterWriter(QueueCore& core, SettleJournal& journal)
      : core_(core), journal_(journal), logged_batch_(core.applied().dead_letter_batch) {}
  ~DeadLetterWriter() { core_.executor().Cancel(pause_timer_); }
  DeadLetterWriter(const DeadLetterWriter&) = delete;
  DeadLetterWriter& operator=(const DeadLetterWriter&) = delete;

  /// Begins the next batch, unless one is under way.
  void Poll();
  /// Why letters have been waiting for a while; empty: they have not.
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
  void Begin(const std::vector<int64_t>& offsets);
  void CopyNext();
  void OnRead(Result<FetchResult> read);
  void OnCopied(Result<std::vector<DeadRecord>> copied);
  void Log();
  void Send();
  void OnSent(const Status& sent);
  void EndBatch();
  void Pause(const Error& why);

  QueueCore& core_;
  SettleJournal& journal_;
  std::optional<DeadLetterBatch> logged_batch_;  // it is in the log, or on its way there
  std::optional<Producer> producer_;             // of this leader
  bool is_busy_ = false;
  // Of the batch under way.
  Target target_;
  bool copies_records_ = false;
  std::vector<DeadRecord> records_;
  size_t copied_ = 0;  // of `records_`

  Executor::TimerId pause_timer_ = 0;
  int failures_ = 0;  // in a row
  std::string last_failure_;
};

}  // namespace jangada::server::queues
