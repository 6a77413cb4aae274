// Coordinator: one shard of the consumer groups on this node: a Replica whose log holds groups
// and committed offsets (CoordinatorState). Where it leads, it also holds the live groups: their
// sessions and rebalances are soft state that begins anew with each leader, from what the log says
// of them, so that members whose sessions allow it don't notice the change.
//
// All calls on the shard that owns it; each ends in one call of its `done`, there too, possibly
// before it returns. A `done` must not destroy the coordinator. See GroupBroker for the calls.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/lifetime.h"
#include "base/random.h"
#include "base/workers.h"
#include "server/groups/assigned_topics.h"
#include "server/groups/consumer_group.h"
#include "server/groups/coordinator_state.h"
#include "server/groups/group.h"
#include "server/groups/time_in_service.h"
#include "server/partition/participant.h"
#include "server/replication/replicated_log.h"

namespace jangada::server::groups {

/// What the groups and offsets of one shard may take, on a node with ample memory: a checkpoint of
/// it must travel in one message. Here and below, users share a limit as user_shares.h says.
inline constexpr size_t kMaxShardBytes = 16 << 20;
/// Groups of one shard that have members, or are about to.
inline constexpr size_t kMaxLiveGroups = 10'000;
/// One command of the log.
inline constexpr size_t kMaxCommandBytes = 4 << 20;
/// After a start or a standstill no offsets expire for so long, or for their retention if that is
/// shorter. It covers a weekend, and nodes that restart every week still forget unused groups.
inline constexpr int64_t kTimeToReturnMs = int64_t{3} * 24 * 3600 * 1000;

struct CoordinatorOptions {
  TopicPartition where;  // of __consumer_offsets
  ReplicaOptions replica;
  GroupOptions group;
  int64_t offsets_retention_ms = int64_t{7} * 24 * 3600 * 1000;
  int64_t housekeeping_us = 10'000'000;  // how often a leader looks what has expired
  uint64_t seed = 0;                     // of member ids
  std::function<ClusterMetadataPtr()> metadata;
  TransactionCalls* transaction_calls = nullptr;  // see Participant
  size_t max_bytes = kMaxShardBytes;
  Workers* workers = nullptr;   // they match patterns; null: the shard does
  bool awaits_restore = false;  // it serves once the metadata says that all offsets are restored
};

class Coordinator final : public ReplicatedLog {
 public:
  /// What `context` refers to and `observer` outlive the coordinator.
  Coordinator(const CoordinatorOptions& options, const ReplicaContext& context,
              ReplicaObserver& observer);
  ~Coordinator() override;
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  // ReplicatedLog
  Status Start(const storage::GroupState& state, const raft::Membership& bootstrap) override;
  void Stop(Callback<> done) override { replica_.Stop(std::move(done)); }
  void Remove(Callback<Status> done) override { replica_.Remove(std::move(done)); }
  void UpdateConfig(const TopicConfig&) override {}
  ReplicaCounters counters() const override;
  ReplicaVitals vitals() const override;
  PartitionGauges gauges() const override { return GaugesOf(options_.where); }
  PartitionView View() const override { return ViewOf(options_.where, options_.replica); }
  Replica& replica() override { return replica_; }
  const Replica& replica() const override { return replica_; }

  // ---- members: coordinator.cc ----
  void Join(JoinGroup request, Callback<JoinedGroup> done);
  void Sync(SyncGroup request, Callback<SyncedGroup> done);
  void Heartbeat(const GroupMembership& member, Callback<GroupError> done);
  void Leave(const LeaveGroup& request, Callback<LeftGroup> done);
  /// coordinator_consumers.cc
  void Reconcile(ConsumerHeartbeat request, Callback<ConsumerAnswer> done);

  // ---- offsets, and what concerns whole groups: coordinator_offsets.cc ----
  void Commit(CommitOffsets request, Callback<OffsetErrors> done);
  void Fetch(FetchOffsets request, Callback<FetchedOffsets> done);
  void Delete(DeleteOffsets request, Callback<OffsetErrors> done);
  void Describe(const std::string& group, Callback<GroupDescription> done);
  GroupList List() const;
  void DeleteGroup(const std::string& group, Callback<GroupError> done);

  // ---- offsets in transactions: coordinator_transactions.cc ----
  void Stage(StageOffsets request, Callback<Result<OffsetErrors>> done);
  /// For the markers that the coordinators of transactions send.
  Participant& participant() { return participant_; }

  // ---- users' shares: coordinator_shares.cc ----
  /// Deletes the owner's groups that have neither members nor offsets in an open transaction.
  void RemoveUnused(const std::string& owner, bool validate_only,
                    Callback<Result<quotas::Removal>> done);

  /// Replaces these options, also for the groups that have members now.
  void UpdateOptions(const GroupOptions& group, int64_t offsets_retention_ms);

  /// What the log says, applied so far.
  const CoordinatorState& state() const { return state_; }

 private:
  class Machine;
  /// What live groups add up to.
  struct Totals {
    size_t bytes = 0;
    size_t groups = 0;
    size_t members = 0;
    size_t classic_groups = 0;   // with members, as are
    size_t consumer_groups = 0;  // these
    void Replace(const Totals& before, const Totals& now);
  };
  struct Live {
    // One of the two.
    std::unique_ptr<Group> group;
    std::unique_ptr<ConsumerGroup> consumers;
    AssignedTopics topics;     // of a classic group
    uint64_t incarnation = 0;  // tells it from a group of the same id that was here before
    int64_t due_us = kNever;
    std::string owner;  // the log follows with the group's next record
    Totals counted;
    std::string counted_owner;
    bool settling = false;

    /// Calls `function` with the one that there is.
    decltype(auto) With(auto function) const {
      return group ? function(*group) : function(*consumers);
    }
  };
  /// A read that waits until no open transaction has staged what it asks for.
  struct StableRead {
    FetchOffsets request;
    Callback<FetchedOffsets> done;
    Executor::TimerId timer = 0;
  };
  static constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

  void Apply(const raft::Entry& entry);
  void NoteUse(const Command& command);
  void OnLeaderReady();
  void OnLeadershipLost();

  GroupError CheckServing() const;
  GroupError CheckGroup(const std::string& group) const;
  /// nullptr: no such classic group has members here.
  Group* FindLive(const std::string& group);
  Group& Bring(const std::string& id);
  void FenceReadersOfReplacedTopics(const std::string& id);
  void Settle(const std::string& id);
  void WriteRecords(const std::string& id, Live* live);
  void CountRebalances(const std::string& id, const Live& live);
  /// The same after calls that change who the members are, or what they say.
  void SettleMembers(const std::string& id);
  void Reschedule(std::map<std::string, Live>::iterator live, int64_t due_us);
  void ArmTimer();
  void OnTimer();
  void OnRecorded(const std::string& id, uint64_t incarnation, uint64_t number, GroupError fate);
  void Propose(const Command& command, Callback<GroupError> done);

  /// `caller`, if the group is new.
  const std::string& OwnerOf(const std::string& group, const std::string& caller) const;
  void WriteOwner(const std::string& group, const std::string& owner);
  /// What the members of all live groups say of themselves and are assigned; the largest must fit.
  size_t MaxLiveBytes() const { return std::max(2 * options_.max_bytes, 2 * kMaxGroupBytes); }
  bool HasRoomFor(const std::string& group, const std::string& owner) const;
  bool HasRoomToStage(const std::string& owner) const;
  bool IsFull() const { return state_.bytes() >= options_.max_bytes; }
  bool IsFullFor(const std::string& owner) const;
  bool HasReserves() const;
  size_t RoomForMembers(const std::string& owner) const;
  void NoteJoin(const std::string& group, const std::string& caller, bool was_refused);
  void NoteFull() const;
  void NoteMemberRefused() const;
  void Count(Live* live, Totals now);

  ConsumerGroup* FindConsumers(const std::string& group);
  /// With the room that `owner` has.
  Moment Now(const std::string& owner = {}) const;
  void MatchAgain(const std::string& id, const Live& live);
  /// CheckGroup, for calls that may move partitions.
  GroupError CheckAssigning(const std::string& group) const;
  void StartConsumers(ConsumerHeartbeat request, const Moment& now, Callback<ConsumerAnswer> done);
  void WriteChanges(const std::string& id, Live* live);
  void MaybeBecomeClassic(const std::string& id, Live* live);

  GroupError CheckCommitter(const CommitOffsets& request);
  /// Whether the committer is a member that has yet to give up another topic of that name.
  bool HoldsReplacedTopic(const GroupMembership& member, const TopicPartition& where,
                          const ClusterMetadata& metadata);
  /// nullptr: the commit is no member's, or has no connection of its own.
  CommitOrder* CommitOrderOf(const CommitOffsets& request);
  bool Rewinds(const CommitOffsets& request) const;
  GroupError CheckOffset(const ClusterMetadata& metadata, const std::string& group,
                         const OffsetToCommit& offset, bool is_full) const;
  /// Proposes the offsets that pass their checks, as staged ones if there is a `producer_id`.
  void WriteOffsets(CommitOffsets request, std::optional<int64_t> producer_id,
                    Callback<OffsetErrors> done);
  FetchedOffsets Read(const FetchOffsets& request);
  /// What the group's members subscribe to. nullopt: they are no consumers, so it is not known.
  std::optional<std::set<std::string>> TopicsReadBy(const std::string& group);
  /// See CommittedOffset::is_topic_left.
  std::set<std::string> TopicsLeftBy(const std::string& group);

  static Participant::Options ParticipantOptionsOf(const CoordinatorOptions& options);
  GroupError CheckStager(const CommitOffsets& request);
  void ReadWhenStable(FetchOffsets request, Callback<FetchedOffsets> done);
  /// Answers those that need not wait any longer.
  void AnswerStableReads();
  void AnswerStableRead(uint64_t id, FetchedOffsets answer);

  void ArmHousekeeping();
  void ExpireIdleGroups();
  bool WasUsedWithin(const std::string& group, int64_t ms) const;
  void DropDeletedTopics();

  CoordinatorOptions options_;

  // Constant after construction.
  const ReplicaContext context_;
  ReplicaObserver& observer_;

  CoordinatorState state_;  // the machine's; above the replica, which restores it
  bool stuck_ = false;      // an entry could not be applied: nothing after it may be
  Random random_;
  raft::Index replayed_until_ = 0;  // entries up to here were applied before, perhaps long ago
  /// When groups of state_ were last used, by this machine's monotonic clock and as far as it saw
  /// that itself: the date may have been wrong then, also on most nodes.
  std::map<std::string, int64_t> used_us_;
  TimeInService in_service_;
  RebalanceNotes::Counts counts_;
  Executor::TimerId housekeeping_timer_ = 0;

  // Where it leads; else empty.
  // 1. Every group with members in state_ is live. 2. dues_ holds each live group that is ever due.
  // 3. totals_, live_bytes_ and live_groups_ are the sums of what is counted in live_.
  std::map<std::string, Live> live_;
  std::set<std::pair<int64_t, std::string>> dues_;
  uint64_t last_incarnation_ = 0;
  Totals totals_;
  quotas::UserShares live_bytes_;
  quotas::UserShares live_groups_;
  quotas::UserShares matching_;  // heartbeats whose patterns are with the workers
  Executor::TimerId timer_ = 0;
  int64_t timer_at_us_ = kNever;
  uint64_t metadata_looked_at_ = 0;  // version of the metadata whose topics were compared last
  Participant participant_;
  std::map<uint64_t, StableRead> stable_reads_;
  uint64_t last_stable_read_ = 0;

  Lifetime lifetime_;
  Replica replica_;  // last: it calls the machine, which uses all of the above
};

}  // namespace jangada::server::groups
