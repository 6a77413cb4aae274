// Restorer: fills the log of a restored partition, before its leader serves. Records that stay in
// the bucket are stood for by batches without records, so all offsets are the former ones. The rest
// is appended as any records are. It keeps nothing but the log, so a new leader just goes on. On
// the partition's shard; one call at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "server/bucket/chunk_reader.h"
#include "server/cluster/backup_state.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

/// What a backup holds of one partition.
struct PartitionBackup {
  bucket::BucketState chunks = {};  // trimmed to the log start offset
  int64_t log_start_offset = 0;
  int64_t end_offset = 0;   // with the records of its tails
  int64_t clean_point = 0;  // within its chunks
  std::string queues = {};
  bool ends_with_hole = false;  // the records behind its chunks were not to be uploaded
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
  /// Appends the records of the chunks: compaction needs them on the disks.
  void Download(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done);
  /// Appends those batches of a tail that follow the log's end.
  void Replay(std::shared_ptr<const PartitionBackup> backup,
              const std::vector<raft::Entry>& batches, Callback<Status> done);
  /// Aborts the open transactions, and ends the restore. This restorer is gone when `done` runs.
  /// kDataCorrupt: the log has not reached the backup's end.
  void Finish(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done);

  bool is_busy() const { return static_cast<bool>(done_); }

 private:
  using Step = void (Restorer::*)();

  const RestoreState& restore() const;
  void Begin(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done);
  void End(const Status& status);
  void QueueBatch(const raft::Entry& batch);
  void QueueHoleTo(int64_t offset);
  void AppendQueued(Step then);
  void DownloadNext();
  void OnDownloaded(const Result<std::vector<raft::Entry>>& batches, int64_t end_offset);
  void SkipChunk();
  void AbortNext();
  void RepeatCleaning();
  void ProposeEnd();
  void Succeed() { End({}); }
  bucket::RemoteLogPtr Remote() const;

  const PartitionCore& core_;
  Replica& replica_ = core_.replica();
  const std::shared_ptr<bool> life_ = std::make_shared<bool>(true);

  // Of the call under way.
  std::shared_ptr<const PartitionBackup> backup_;
  std::shared_ptr<const BackupState> state_;
  Callback<Status> done_;
  std::deque<raft::Entry> queued_;  // without holes, from the replica's next offset on
  int64_t queued_to_ = 0;
};

}  // namespace jangada::server
