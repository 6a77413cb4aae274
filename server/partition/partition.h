// Partition: one partition of a topic on this node: a Replica whose state machine gives records
// offsets from 0 without holes; compaction may remove records later. Producers append batches,
// consumers read below the high watermark, and what is removed (retention, DeleteRecords) is
// removed by replicated decisions. Only the ready leader serves: it leads, and this term's no-op is
// committed and applied. A follower serves only fetches that allow it (partition_followers.cc).
//
// All calls on the shard that owns it; each ends in one call of its `done`, there too, possibly
// before it returns. A `done` must not destroy the partition. Errors of all calls: kNotLeader
// (surely not done), kUnavailable (about to lead, surely not done), kShuttingDown.
//
// Its functions stand in partition.cc (life, the state machine's events), partition_append.cc
// (records in), partition_waiting.cc (those that must wait for it), partition_transactions.cc
// (those that wait for a coordinator, and what is known of transactions), partition_read.cc
// (records and offsets out), partition_retention.cc (what is removed), partition_compaction.cc and
// partition_losses.cc (what is given up).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/compact_queue.h"
#include "base/result.h"
#include "server/cluster/feature_level.h"
#include "server/cluster/topic_config.h"
#include "server/partition/fetch_waiters.h"
#include "server/partition/participant.h"
#include "server/partition/partition_state.h"
#include "server/partition/produce_call.h"
#include "server/partition/producers.h"
#include "server/partition/recent_aborts.h"
#include "server/partition/repeated_batches.h"
#include "server/partition/requests.h"
#include "server/partition/unknown_producers.h"
#include "server/replication/replica.h"
#include "server/replication/replicated_log.h"

namespace jangada::server {

class Compactor;

struct PartitionOptions {
  TopicPartition where;
  ReplicaOptions replica;
  TopicConfig config;
  bool in_trash = false;                          // see Partition::UpdateTopic
  bool recreated = false;                         // a topic of this name was deleted lately
  int64_t retention_check_us = 5'000'000;         // how often a leader looks what retention removes
  int64_t producer_expiry_check_us = 60'000'000;  // ... and which producers were idle too long
  size_t max_producers = 10'000;  // remembered for idempotence; the same on every replica, for ever
  size_t max_fetch_waiters = 10'000;    // long polls; beyond it a fetch answers at once
  size_t max_waiting_bytes = 64 << 20;  // of batches that wait for others to be committed
  size_t max_recent_aborts = 64;  // in a leader's memory; earlier ones are read from the store
  TransactionCalls* transaction_calls = nullptr;             // see Participant
  std::shared_ptr<DuplicateChecker> duplicate_checker = {};  // the node's; see RepeatedBatches
  int64_t compaction_check_us = 5'000'000;  // how often a leader looks what is dirty
  int64_t min_dirty_bytes = 1 << 20;        // less is compacted only when it is old
  /// The cluster's.
  std::function<uint32_t()> feature_level = [] { return kNewestFeatureLevel; };
  /// A batch that was appended before this date may have a wrong max timestamp in its header.
  std::function<int64_t()> headers_true_from_ms = [] { return INT64_MIN; };
};

using ProduceDone = ProduceCall::Done;
using FetchDone = Callback<Result<FetchResult>>;
using ListDone = Callback<Result<ListedOffset>>;

/// A record batch that may go into the log, what it says of its producer, and who waits for it.
struct ValidBatch {
  Bytes bytes;
  int32_t record_count = 0;
  std::optional<ProducerBatch> producer = {};
  std::shared_ptr<const CancellationToken> abandoned = {};
  std::shared_ptr<ProduceCall> call = {};
  std::shared_ptr<const TransactionClaim> transaction = {};
};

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
  /// unknown). `request.where` is not looked at.
  void Append(ProduceRequest request, Callback<Result<ProduceResult>> done);

  /// Batches from the one that holds `request.offset` on, below the high watermark or the last
  /// stable offset. With less than `min_bytes` to give it waits up to `max_wait_us`, then answers
  /// what there is. kOffsetOutOfRange names the valid range. `request.where` is not looked at.
  void Read(FetchRequest request, Callback<Result<FetchResult>> done);

  /// Linearizable. `timestamp_ms`, or kLatestOffset (the high watermark), kEarliestOffset,
  /// kMaxTimestampOffset. Also kTimeout.
  void ListOffset(int64_t timestamp_ms, Callback<Result<ListedOffset>> done);

  /// See Broker::FindEpochEnd.
  void FindEpochEnd(int32_t epoch, Callback<Result<EpochEnd>> done);

  /// Records below `offset` (-1: below the high watermark) go; answers the new log start offset.
  /// kOffsetOutOfRange above the high watermark; kTimeout. kFailedPrecondition: the topic is
  /// compacted, and its policy does not include `delete`.
  void DeleteRecords(int64_t offset, Callback<Result<int64_t>> done);

  /// Has every replica clean all that may be cleaned now, however little of it is dirty. Answers
  /// the clean point once that is committed; View tells how far the replicas are.
  /// kFailedPrecondition: the topic is not compacted. kTimeout.
  void Compact(Callback<Result<int64_t>> done);

  /// Gives up the batches within these offsets of which no replica has a sound copy; answers once
  /// that is committed. Others stay as they are. kUnavailable: a member has yet to say whether it
  /// has a copy. REQUIRES: the cluster has kRepairFeatureLevel.
  void GiveUpLost(int64_t base_offset, int64_t end_offset, Callback<Status> done);

  /// For the markers that coordinators send, and for operators.
  Participant& participant() { return participant_; }
  Result<std::vector<ProducerDescription>> DescribeProducers() const;

  /// The topic was deleted or undeleted, perhaps under another name. In the trash the partition
  /// replicates as before, but fetches end, those that wait included.
  void UpdateTopic(const std::string& name, bool in_trash);
  bool in_trash() const { return in_trash_; }

  int64_t high_watermark() const;
  int64_t log_start_offset() const;
  int64_t last_stable_offset() const { return state_.last_stable_offset(); }

 private:
  /// The state machine that the replica owns: it applies entries and tells the partition.
  class Machine;
  using AbortedDone = Callback<Result<std::vector<storage::AbortedTransaction>>>;

  struct Fetch {
    int64_t offset = 0;
    size_t max_bytes = 0;
    bool at_least_one_batch = true;
    size_t min_bytes = 0;
    int64_t deadline_us = 0;
    std::shared_ptr<const CancellationToken> abandoned;
    bool read_committed = false;
    FetchDone done;
    /// Where a follower may serve: Replica::log_generation() when the fetch came.
    std::optional<uint64_t> follower_log = {};
    int64_t catch_up_until_us = 0;  // a follower waits for the offset until then; 0: not begun
    // Of the replica's cleaning, when the entries were asked for.
    int64_t cleaned = 0;
    uint64_t revision = 0;
    bool IsAbandoned() const { return abandoned != nullptr && abandoned->cancelled(); }
  };
  /// The long polls at one end of the log: the high watermark, or the last stable offset.
  struct Waiters {
    FetchWaiters fetches;
    size_t untold_bytes = 0;  // that they may read since they were last told
  };

  /// Where retention looks at the records themselves, from `next` to `end`.
  struct AgeScan {
    int64_t next = 0;
    int64_t keep_from = 0;  // what is before it is too old
    int64_t end = 0;
    int64_t bytes_left = 0;
    int64_t retention_ms = 0;  // by which it judges
  };

  // ---- the state machine's events: partition.cc ----
  void OnApplied(const raft::Entry& entry, int64_t old_log_start, int64_t old_stable_offset);
  void OnLeaderReady();
  void OnLeadershipLost();
  void TellWaiters(Waiters& waiters, size_t bytes);
  void WakeAllWaiters();

  // ---- partition_append.cc ----
  bool AnswerKnown(const ValidBatch& batch, const BatchVerdict& verdict);
  bool CompareWithLog(const ValidBatch& batch, Result<ProduceResult> answer_if_equal);
  // False: the batch must wait. True: it is answered, or will be.
  bool AppendValid(const ValidBatch& batch, bool confirmed);
  bool ProposeBatch(const ValidBatch& batch);
  bool Refuse(const ValidBatch& batch, const Error& error);
  bool Confirm(const ValidBatch& batch);
  static Error Overtaken();

  // ---- partition_acknowledge.cc ----
  void Acknowledge(uint64_t flight, bool repeatable, const Result<ProduceResult>& result,
                   ProduceCall& call);
  void OnBatchApplied(const raft::Entry& entry);
  void ForgetFlights();

  // ---- partition_waiting.cc ----
  static bool IsPassing(const Error& refusal);
  void Wait(ValidBatch batch);
  void ArmLookAgain();
  void LookAgain();
  void ResumeSoon();
  void Resume();
  void RefuseWaiting();

  // ---- partition_transactions.cc ----
  static Participant::Options ParticipantOptionsOf(const PartitionOptions& options);
  bool MustAskCoordinator(const ValidBatch& batch) const;
  bool Hold(const ValidBatch& batch);
  void Release(const TransactionClaim& asked, const Status& joined);
  Result<BatchVerdict> CheckInTransactions(const ValidBatch& batch, BatchVerdict verdict) const;
  void ReadAborted(int64_t offset, int64_t end_offset, AbortedDone done);

  // ---- partition_read.cc ----
  int64_t EndFor(const Fetch& fetch) const;
  Waiters& WaitersFor(const Fetch& fetch);
  Error OutOfRange(int64_t offset) const;
  void StartFetch(Fetch fetch);
  void StartFetchBeyondEnd(Fetch fetch);
  void OnFetched(Fetch fetch, Result<std::vector<raft::Entry>> read);
  void WaitForMore(Fetch fetch, size_t missing_bytes);
  void AnswerFetch(Fetch fetch, const std::vector<raft::Entry>& entries);
  void AnswerWithAborted(Fetch fetch, FetchResult result, int64_t end_offset);
  void AnswerNobody(Fetch fetch);
  ListDone WithEnds(ListDone done) const;
  ListedOffset Listed(int64_t offset, int64_t timestamp_ms) const;
  void ListMaxTimestamp(ListDone done);
  void FindGreatest(int64_t offset, ListDone done);
  void ListByTime(int64_t timestamp_ms, ListDone done);
  void ScanForTime(int64_t from_offset, int64_t timestamp_ms, ListDone done);

  // ---- partition_followers.cc ----
  bool SendToFollower(const FetchRequest& request, FetchDone& done);
  Status CheckServes(const Fetch& fetch) const;
  void AwaitOffset(Fetch fetch);
  void NoteFollowerRead(size_t bytes);
  int64_t DeadlineFor(const Fetch& fetch) const;
  static Error AskTheLeader();

  // ---- partition_retention.cc ----
  void ProposeTrim(int64_t offset, Callback<Result<int64_t>> done);
  void ArmRetention();
  void CheckRetention();
  void ReadRetentionRows(int64_t high_watermark);
  void OnRetentionRows(const std::vector<storage::SparseRow>& rows, int64_t high_watermark);
  void JudgeRecords(AgeScan scan);
  void EndJudgement(int64_t offset, int64_t due_ms);
  void VerifyAges(AgeScan scan, int64_t due_ms);
  void EndRetention(int64_t offset, int64_t due_ms);
  void ArmExpiry();
  void CheckProducers();

  // ---- partition_compaction.cc ----
  void UpdateCompactor();
  bool MayHaveLostAborts(const Fetch& fetch) const;
  void ScanForGreatest(int64_t offset, int64_t end_offset, TimePeak best, ListDone done);

  // ---- partition_losses.cc ----
  /// GiveUpLost, once the store has done the writes before: the answer promises readable offsets.
  void GiveUpBehindWrites(int64_t base_offset, int64_t end_offset, Callback<Status> done);
  void ProposeGiveUp(int64_t base_offset, int64_t end_offset, Callback<Status> done);
  void OnGivenUp(const GiveUpCommand& command);

  /// A completion that is dropped if the partition is gone.
  template <class F>
  auto IfAlive(F function) {
    return [alive = std::weak_ptr<bool>(life_),
            function = std::move(function)](auto&&... args) mutable {
      if (!alive.expired()) function(std::forward<decltype(args)>(args)...);
    };
  }

  static Error Gone();  // the partition went while the call waited

  // Constant after construction.
  const PartitionOptions options_;
  const ReplicaContext context_;

  TopicPartition where_ = options_.where;
  bool in_trash_ = options_.in_trash;
  TopicConfig config_;
  PartitionState state_;  // the machine's; above the replica, which restores it

  // Produce.
  ProducersInFlight in_flight_;
  RepeatedBatches repeated_;
  std::set<uint64_t> orphaned_flights_;  // their calls got kTimeout; their fate is still open
  uint64_t last_flight_ = 0;
  uint64_t proposing_ = 0;        // the flight whose proposal is being made right now; 0: none
  std::optional<Error> refusal_;  // of that one, at once
  UnknownProducers unknown_producers_;

  // Batches that wait to be proposed, in the order in which they came.
  CompactQueue<ValidBatch> waiting_;
  size_t waiting_bytes_ = 0;             // with those of held_
  Executor::TimerId waiting_timer_ = 0;  // set while any waits
  bool resume_scheduled_ = false;

  // Transactions.
  Participant participant_;
  std::map<int64_t, std::vector<ValidBatch>> held_;  // by producer, until its coordinator answers
  RecentAborts recent_aborts_;

  // Fetch.
  Waiters waiters_;
  Waiters stable_waiters_;
  size_t unstable_bytes_ = 0;  // applied since no transaction was open
  ReplicaCounters fetched_;    // only what concerns fetches

  // What is removed.
  IdleProducers idle_producers_;
  Executor::TimerId retention_timer_ = 0;
  Executor::TimerId expiry_timer_ = 0;
  bool retention_under_way_ = false;
  int64_t retention_looked_ms_ = 0;  // by the wall clock, last
  int64_t retention_due_ms_ = 0;     // by the wall clock; before it nothing is old enough
  int64_t oversized_to_ = 0;         // what lies below it goes whatever its age
  int64_t undated_to_ = 0;           // no record that is left below it says how old it is
  bool appended_since_check_ = true;
  std::unique_ptr<Compactor> compactor_;  // while it leads a compacted topic

  std::shared_ptr<bool> life_ = std::make_shared<bool>(true);
  Replica replica_;  // last: it calls the machine, which uses all of the above
};

}  // namespace jangada::server
