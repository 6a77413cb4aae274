// Trimmer: moves the start of a partition's log, always by a replicated decision of the leader: for
// DeleteRecords, and for retention by age and size. retention.h has the rules. On the partition's
// shard.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "server/partition/partition_core.h"
#include "server/partition/records_end.h"

namespace jangada::server {

class Trimmer {
 public:
  Trimmer(const PartitionCore& core, ReadLog read) : core_(core), read_(std::move(read)) {}
  ~Trimmer();
  Trimmer(const Trimmer&) = delete;
  Trimmer& operator=(const Trimmer&) = delete;

  /// See Partition::DeleteRecords.
  void DeleteRecords(int64_t offset, int64_t backup_wait_us, Callback<Result<int64_t>> done);
  /// Without the checks of DeleteRecords. REQUIRES: `offset` lies in the log, behind its start.
  void ProposeTrim(int64_t offset, Callback<Result<int64_t>> done);

  void OnBatchApplied() { appended_since_check_ = true; }
  void OnConfigChanged();
  void OnLeaderReady();
  void OnLeadershipLost();

 private:
  /// Where retention looks at the records themselves, from `next` to `end`.
  struct AgeScan {
    int64_t next = 0;
    int64_t keep_from = 0;  // what is before it is too old
    int64_t end = 0;
    int64_t bytes_left = 0;
    int64_t retention_ms = 0;  // by which it judges
  };

  bool MayHoldInputOfPendingCommits(int64_t date_ms) const;
  void AwaitBackup(int64_t offset, int64_t date_ms, int64_t deadline_us,
                   Callback<Result<int64_t>> done);
  void ArmRetention();
  void CheckRetention();
  void ReadRetentionRows(int64_t high_watermark);
  void JudgeChunks(const std::vector<storage::SparseRow>& rows);
  void OnRetentionRows(const std::vector<storage::SparseRow>& rows, int64_t high_watermark);
  void JudgeRecords(AgeScan scan);
  void EndJudgement(int64_t offset, int64_t due_ms);
  void VerifyAges(AgeScan scan, int64_t due_ms);
  void EndRetention(int64_t offset, int64_t due_ms);

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();
  const ReadLog read_;

  Executor::TimerId retention_timer_ = 0;  // set while this replica leads
  bool retention_under_way_ = false;
  int64_t retention_looked_ms_ = 0;  // by the wall clock, last
  int64_t retention_due_ms_ = 0;     // by the wall clock; before it nothing is old enough
  int64_t oversized_to_ = 0;         // what lies below it goes whatever its age
  int64_t undated_to_ = 0;           // no record that is left below it says how old it is
  bool appended_since_check_ = true;
};

}  // namespace jangada::server
