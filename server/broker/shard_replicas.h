// ShardReplicas: the partitions (and the shards of groups and transactions) that one shard owns,
// with what they share there: the shard's executor, its cache and its batched heartbeats. Routes
// messages to them, bounds what a restart would have to replay, and stops them together. All calls
// on the shard, but for the constructor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "server/broker/node_budgets.h"
#include "server/broker/replica_survey.h"
#include "server/broker/replica_totals.h"
#include "server/partition/partition.h"
#include "server/replication/batched_heartbeats.h"
#include "server/replication/election_queue.h"
#include "storage/entry_cache.h"

namespace jangada::server::groups {
class Coordinator;
struct CoordinatorOptions;
}  // namespace jangada::server::groups

namespace jangada::server::transactions {
class Coordinator;
class CoordinatorHost;
struct CoordinatorOptions;
}  // namespace jangada::server::transactions

namespace jangada::server {

using GroupMessage = std::pair<GroupId, raft::Message>;

/// What concerns the whole node. Called on any shard's thread.
class ReplicasObserver {
 public:
  virtual ~ReplicasObserver() = default;
  virtual void OnLeadership(GroupId group, const raft::RoleChange& change, bool ready) = 0;
  /// The replica began to serve as the ready leader of `term`, or ended to. After OnLeadership.
  virtual void OnServing(GroupId group, raft::Term term, bool serves) = 0;
  virtual void OnRepair(GroupId group, RepairEvent event) = 0;
  /// Of a group that is led here: see ReplicaObserver.
  virtual void OnLagging(GroupId group, raft::Term term, const std::vector<NodeId>& nodes) = 0;
  /// Nothing is known of the disk any more: the node must stop at once.
  virtual void OnStoreFailed(const Error& error) = 0;
};

/// The voter to hand a group to: active, intact, not far behind and not `unfit`, and of those the
/// one that matches most; `turn` chooses among equals. nullopt if there is none, or `status` is not
/// a leader's.
std::optional<NodeId> Successor(const raft::RaftStatus& status,
                                const std::vector<NodeId>& unfit = {}, size_t turn = 0);

class ShardReplicas final : public ReplicaObserver {
 public:
  struct Options {
    std::shared_ptr<NodeBudgets> budgets = std::make_shared<NodeBudgets>();
    BatchedHeartbeats::Options batched_heartbeats;
    const ClusterClock* date = nullptr;   // the node's; see ReplicaContext
    storage::Cleaner* cleaner = nullptr;  // likewise
    /// Elections at a time, and handovers of a drain; nullopt: the default.
    std::optional<size_t> max_elections = {};
  };

  /// All outlive the host. `shard` flushes the transport at the end of its turns, and runs no more
  /// when the host goes.
  ShardReplicas(const Options& options, Executor& shard, storage::LogStore& store,
                Transport& transport, ReplicasObserver& observer);

  Executor& shard() { return shard_; }
  BatchedHeartbeats& batched_heartbeats() { return batched_heartbeats_; }
  ReplicaContext context();

  /// If the group is just being erased here, it starts when that is done.
  void StartPartition(const PartitionOptions& options, const storage::GroupState& state,
                      const raft::Membership& bootstrap);
  void StartCoordinator(const groups::CoordinatorOptions& options, const storage::GroupState& state,
                        const raft::Membership& bootstrap);
  void StartTransactions(const transactions::CoordinatorOptions& options,
                         const storage::GroupState& state, const raft::Membership& bootstrap);
  /// Runs `task` now; or, if the start of the group waits for an erasure, right after that start.
  void AfterStart(GroupId group, std::function<void()> task);
  /// Stops the replica, if it runs, and erases the group.
  void ErasePartition(GroupId group);
  /// nullptr: it does not run here.
  ReplicatedLog* Find(GroupId group);
  /// nullptr: it does not run here, or is no partition.
  Partition* FindPartition(GroupId group);
  /// Of all that run here, ascending.
  std::vector<GroupId> Groups() const;
  /// nullptr: it does not run here, or is no shard of consumer groups.
  groups::Coordinator* FindCoordinator(GroupId group);
  /// All that run here.
  std::vector<groups::Coordinator*> Coordinators();
  /// The same of transactions.
  transactions::Coordinator* FindTransactions(GroupId group);
  std::vector<transactions::Coordinator*> TransactionCoordinators();
  /// Of the partitions that are led here. `queue`: empty for all.
  std::vector<QueueBacklog> QueueBacklogs(const std::string& queue) const;
  /// Of a partition or a shard of consumer groups.
  Participant* FindParticipant(GroupId group);
  void Step(GroupId group, raft::Message message);
  /// refused: the peer's process is gone.
  void OnPeerUnreachable(NodeId peer, bool refused);
  /// Every partition ends its calls and writes its last checkpoint; `done` after that.
  void StopAll(Callback<> done);
  ReplicaTotals stats(bool per_partition) const;
  /// Of the replicas that `metadata` places on this shard. While the topics stay the same and all
  /// is well, only replicas that were active are looked at.
  ReplicaTally Tally(const ClusterMetadataPtr& metadata);
  /// How often the periodic checks have looked at a replica.
  uint64_t replicas_checked() const { return replicas_checked_; }
  ReplicaSurvey Survey() const;
  /// See MirrorBroker::DescribeHere.
  std::vector<MirrorView> MirrorViews() const;
  /// Whether a replica here is still being repaired after damage.
  bool IsRepairing() const;
  size_t replica_count() const { return logs_.size(); }
  /// How many groups that have a Successor are led here. With `try_now` each is handed to it,
  /// max_elections at a time.
  size_t HandOver(bool try_now, const std::vector<NodeId>& unfit);

  void OnRoleChange(GroupId group, const raft::RoleChange& change, bool ready) override;
  void OnRepair(GroupId group, RepairEvent event) override;
  void OnLagging(GroupId group, raft::Term term, const std::vector<NodeId>& nodes) override;
  void OnActivity(GroupId group) override;
  void OnFatal(GroupId group, const Error& error) override;

 private:
  /// What runs for a group; one of the three pointers below `replicated` is the same object.
  struct Slot {
    std::unique_ptr<ReplicatedLog> replicated;
    Partition* partition = nullptr;
    groups::Coordinator* coordinator = nullptr;
    transactions::Coordinator* transactions = nullptr;
    size_t replay_bytes = 0;  // its part of replay_bytes_
    bool active = false;      // it is in active_
    bool serves = false;      // as the observer was told
  };

  /// What is left to do of the last HandOver.
  struct Handovers {
    std::vector<NodeId> unfit;
    CompactQueue<GroupId> waiting;
    std::set<GroupId> under_way;
    size_t begun = 0;
  };

  bool MayStart(GroupId group, std::function<void()> later);
  void Start(GroupId group, Slot slot, const storage::GroupState& state,
             const raft::Membership& bootstrap);
  void HandOverNext();
  void CheckActive();
  void CheckBudgets();
  void BoundReplay();

  // Constant after construction.
  const Options options_;
  Executor& shard_;
  storage::LogStore& store_;
  Transport& transport_;
  ReplicasObserver& observer_;

  // Owned by the shard. Destroyed in this order's reverse: partitions before what they use.
  storage::EntryCache cache_;
  BatchedHeartbeats batched_heartbeats_;
  ElectionQueue elections_;
  Handovers handovers_;
  std::vector<GroupId> active_;  // since the last CheckActive
  std::unordered_map<GroupId, Slot> logs_;
  size_t replay_bytes_ = 0;           // of all replicas, as each was last checked
  size_t reported_replay_bytes_ = 0;  // this shard's part of the node's sum
  ClusterMetadataPtr in_sync_with_;   // null unless tally_ found all in sync, and still holds
  ReplicaTally tally_;
  uint64_t replicas_checked_ = 0;
  ReplicaCounters counters_of_erased_;
  /// Groups whose old replica still erases what it wrote, and how each is to start anew after that,
  /// if it came back meanwhile.
  std::map<GroupId, std::function<void()>> erasing_;
  bool checks_budgets_ = false;
  bool stopping_ = false;
};

}  // namespace jangada::server
