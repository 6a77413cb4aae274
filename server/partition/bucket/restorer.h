// Restorer: fills the log of a restored partition, before its leader serves. Batches without
// records stand in for the records that stay in the bucket, so all offsets are the former ones. The
// rest is appended as any records are, and commits that the restore drops become aborts. It keeps
// nothing but the log, so a new leader just goes on. On the partition's shard; one call at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/steps.h"
#include "base/timer.h"
#include "server/bucket/chunk_reader.h"
#include "server/cluster/backup_state.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

/// What a backup holds of one partition.
struct PartitionBackup {
  bucket::BucketState chunks = {};  // trimmed to the log start offset
  int64_t log_start_offset = 0;
  int64_t end_offset = 0;         // with the records of its tails
  int64_t clean_point = 0;        // within its chunks
  std::string queue_states = {};  // encoded; empty: it had no queue
  bool ends_with_hole = false;    // the records behind its chunks were not to be uploaded
  /// Committed transactions that the restore aborts, in the order of their markers.
  std::vector<storage::AbortedTransaction> dropped = {};

  /// The first of their records that a chunk holds; nullopt: chunks hold none.
  std::optional<int64_t> FirstDroppedInChunks() const;
  /// kDataCorrupt.
  Result<queues::QueueStates> DecodeQueues() const;
};

class Restorer {
 public:
  /// It exists while its replica is the ready leader of a partition that is not restored yet. When
  /// it goes, the call under way is answered with kNotLeader.
  explicit Restorer(const PartitionCore& core) : core_(core) {}
  ~Restorer();
  Restorer(const Restorer&) = delete;
  Restorer& operator=(const Restorer&) = delete;

  /// Whether the partition needs Download first.
  bool MustDownload(const PartitionBackup& backup) const;
  /// Appends the committed records of chunks: of all if compaction needs them on the disks, else of
  /// those from the first dropped record on.
  void Download(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done);
  /// Appends those batches of a tail that follow the log's end.
  void Replay(std::shared_ptr<const PartitionBackup> backup,
              const std::vector<raft::Entry>& batches, Callback<Status> done);
  /// Aborts the open transactions, and ends the restore. This restorer is gone when `done` runs.
  /// kDataCorrupt: the log has not reached the backup's end.
  void Finish(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done);

  bool is_busy() const { return static_cast<bool>(done_); }

 private:
  const RestoreState& restore() const;
  void Begin(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done);
  /// Ends the call under way.
  void End(const Status& status);
  void QueueBatch(const raft::Entry& batch);
  void QueueHoleTo(int64_t offset);
  /// Ends when all that is queued is committed.
  void AppendQueued(const Next& next);
  void FindKeptChunks(const Next& next);
  /// From here on the log itself has the records.
  int64_t LocalStart() const;
  void DownloadNext();
  void ReadChunk(const Next& next);
  void QueueChunk(const Result<std::vector<raft::Entry>>& batches, int64_t end_offset,
                  const Next& next);
  void SkipChunk(const Next& next);
  /// Gives up the records of damaged tails before that offset. False: the log must end here.
  bool SkipTo(int64_t offset);
  raft::Entry AbortedIfDropped(raft::Entry batch) const;
  /// As the log's next entries.
  std::vector<raft::Entry> AbortsOfOpenTransactions() const;
  void AbortOpenTransactions(const Next& next);
  void RepeatCleaning(const Next& next);
  void ProposeEnd();
  bucket::RemoteLogPtr Remote() const;

  const PartitionCore& core_;
  Replica& replica_ = core_.replica();
  const Lifetime lifetime_;
  Timer retry_timer_{core_.executor()};

  // Of the call under way.
  std::shared_ptr<const PartitionBackup> backup_;
  std::shared_ptr<const BackupState> state_;
  bucket::BucketState kept_;  // the backup's chunks, without those from the first dropped record on
  Callback<Status> done_;
  std::deque<raft::Entry> queued_;  // without holes, from the replica's next offset on
  int64_t queued_to_ = 0;
};

}  // namespace jangada::server
