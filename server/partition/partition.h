// Partition: one partition of a topic on this node: a Replica whose state machine gives records
// offsets from 0 without holes; compaction may remove records later. Producers append batches,
// consumers read below the high watermark, and what is removed (retention, DeleteRecords) is
// removed by replicated decisions. Only the ready leader serves: it leads, and this term's no-op is
// committed and applied. A follower serves only fetches that allow it (fetcher.h).
//
// All calls on the shard that owns it; each ends in one call of its `done`, there too, possibly
// before it returns. A `done` must not destroy the partition. Errors of all calls: kNotLeader
// (surely not done), kUnavailable (about to lead, surely not done), kShuttingDown.
//
// Parts with their own state do the work: Appender, Fetcher, OffsetFinder, Trimmer, ProducerExpiry,
// Compactor, LostBatches, PartitionQueues, BucketLeader, Restorer, MirrorFence and Importer. They
// share a PartitionCore. The partition hands them its calls and the events of its state machine.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/cluster/topic_config.h"
#include "server/partition/appender.h"
#include "server/partition/fetcher.h"
#include "server/partition/lost_batches.h"
#include "server/partition/mirror/fence.h"
#include "server/partition/mirror/requests.h"
#include "server/partition/offset_finder.h"
#include "server/partition/participant.h"
#include "server/partition/partition_core.h"
#include "server/partition/partition_options.h"
#include "server/partition/partition_state.h"
#include "server/partition/producer_expiry.h"
#include "server/partition/queues/partition_queues.h"
#include "server/partition/requests.h"
#include "server/partition/trimmer.h"
#include "server/replication/replica.h"
#include "server/replication/replicated_log.h"

namespace jangada::server {

struct BucketLeader;
class Compactor;
class Importer;
class Restorer;

class Partition final : public ReplicatedLog {
 public:
  /// What `context` refers to and `observer` outlive the partition.
  Partition(const PartitionOptions& options, const ReplicaContext& context,
            ReplicaObserver& observer);
  ~Partition() override;
  Partition(const Partition&) = delete;
  Partition& operator=(const Partition&) = delete;

  // ReplicatedLog
  Status Start(const storage::GroupState& state, const raft::Membership& bootstrap) override;
  void Stop(Callback<> done) override;
  void Remove(Callback<Status> done) override;
  void UpdateConfig(const TopicConfig& config) override;
  ReplicaCounters counters() const override;
  ReplicaVitals vitals() const override;
  PartitionGauges gauges() const override;
  PartitionView View() const override;
  Replica& replica() override;
  const Replica& replica() const override;

  /// Appends the batch; answers once it is committed and applied. While this replica is about to
  /// lead, or to hand over, or too much waits for commitment, batches wait in the order in which
  /// they came. Also kCorruptRecord, kRecordTooLarge, kInvalidArgument, kUnsupportedVersion (the
  /// batch), kOutOfOrderSequence, kDuplicateSequence, kProducerFenced, kUnknownProducer (its
  /// producer), those of sequence_errors.h, kThrottled, kDiskFull (surely not done), kTimeout (fate
  /// unknown), kFailedPrecondition (it is a mirror). `request.where` is not looked at.
  void Append(ProduceRequest request, Callback<Result<ProduceResult>> done);
  /// The same, but never refused for a due date, which a letter only has from its dead record.
  void AppendDeadLetters(ProduceRequest request, Callback<Result<ProduceResult>> done);

  /// Appends a source's batches at their offsets, if the log ends at `request.expected_end`, and
  /// answers once they are applied. kFailedPrecondition: it is no mirror. kUnknownTopic: it has
  /// another topic id. kThrottled, kDiskFull (surely not done), kTimeout (fate unknown).
  void Import(ImportRequest request, Callback<Result<ImportResult>> done);
  /// nullopt unless it leads a topic that is or was a mirror.
  std::optional<MirrorView> DescribeMirror() const;

  /// Batches from the one that holds `request.offset` on, below the high watermark or the last
  /// stable offset. With less than `min_bytes` to give it waits up to `max_wait_us`, then answers
  /// what there is. kOffsetOutOfRange names the valid range. `request.where` is not looked at.
  void Read(FetchRequest request, Callback<Result<FetchResult>> done);
  /// For fetches of many partitions, most of which are idle.
  Fetcher& fetcher() { return fetcher_; }

  /// Linearizable. `timestamp_ms`, or kLatestOffset (the high watermark), kEarliestOffset,
  /// kMaxTimestampOffset and their like. Also kTimeout.
  void ListOffset(int64_t timestamp_ms, Callback<Result<ListedOffset>> done);

  /// See Broker::FindEpochEnd.
  void FindEpochEnd(int32_t epoch, Callback<Result<EpochEnd>> done);

  /// Records below `offset` (-1: below the high watermark) go; answers the new log start offset.
  /// kOffsetOutOfRange above the high watermark; kTimeout. kFailedPrecondition: the topic is
  /// compacted, and its policy does not include `delete`. `backup_wait_us`: see
  /// Broker::DeleteConsumedRecords.
  void DeleteRecords(int64_t offset, Callback<Result<int64_t>> done, int64_t backup_wait_us = 0);

  /// Has every replica clean all that may be cleaned now, however little of it is dirty. Answers
  /// the clean point once that is committed; View tells how far the replicas are.
  /// kFailedPrecondition: the topic is not compacted. kTimeout.
  void Compact(Callback<Result<int64_t>> done);

  /// Gives up the batches within these offsets of which no replica has a sound copy; answers once
  /// that is committed. Others stay as they are. kUnavailable: a member has yet to say whether it
  /// has a copy, or the bucket was not searched for one.
  void GiveUpLost(int64_t base_offset, int64_t end_offset, Callback<Status> done);

  /// Replaces batches of which no replica has a sound copy by those of `copies` that are the same.
  /// They are from the bucket, where compaction has cleaned them below `cleaned`. On any replica.
  void RepairLost(std::vector<raft::Entry> copies, int64_t cleaned, Callback<Status> done);
  /// These lost entries were looked for in the bucket, so those that are still lost may be given
  /// up.
  void OnBucketSearched(std::set<raft::Index> lost) {
    lost_batches_.OnBucketSearched(std::move(lost));
  }

  queues::PartitionQueues& queues() { return queues_; }

  /// nullptr unless it serves as the leader, on a node with a bucket.
  BucketLeader* bucket_leader() { return bucket_leader_.get(); }
  /// nullptr unless it leads, and waits for its records from the bucket.
  Restorer* restorer() { return restorer_.get(); }
  const PartitionCore& core() const { return core_; }

  /// For the markers that coordinators send, and for operators.
  Participant& participant() { return appender_.participant(); }
  Result<std::vector<ProducerDescription>> DescribeProducers() const;

  /// The topic was deleted or undeleted, perhaps under another name. In the trash the partition
  /// replicates as before, but fetches end, those that wait included.
  void UpdateTopic(const std::string& name, bool in_trash);
  bool in_trash() const { return core_.in_trash(); }

  int64_t high_watermark() const;
  int64_t log_start_offset() const;
  int64_t last_stable_offset() const { return state_.last_stable_offset(); }

 private:
  /// The state machine that the replica owns: it applies entries and tells the partition.
  class Machine;

  void OnCommand(const PartitionCommand& command);
  void OnApplied(const raft::Entry& entry, int64_t old_local_start, const LogEnds& before);
  void OnLeaderReady(raft::Term term);
  void OnLeadershipLost();
  void UpdateCompactor();
  void UpdateImporter();

  PartitionState state_;  // the machine's; above the replica, which restores it
  PartitionCore core_;

  MirrorFence fence_;
  Appender appender_;
  Fetcher fetcher_;
  OffsetFinder offset_finder_;
  Trimmer trimmer_;
  ProducerExpiry producer_expiry_;
  std::unique_ptr<Restorer> restorer_;
  std::unique_ptr<BucketLeader> bucket_leader_;
  std::unique_ptr<Compactor> compactor_;  // while it leads a compacted topic
  std::unique_ptr<Importer> importer_;
  LostBatches lost_batches_;
  queues::PartitionQueues queues_;

  Replica replica_;  // last: it calls the machine, which uses all of the above
};

}  // namespace jangada::server
