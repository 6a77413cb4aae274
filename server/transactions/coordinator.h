// Coordinator: one shard of the transactional ids on this node: a Replica whose log holds their
// identities and decisions (TransactionTable). Where it leads it answers producers and
// participants, sends markers (MarkerSender), and aborts what outlives its time-out.
//
// A decision is answered once it is applied, and only then do its markers leave. What would let the
// id's next transaction reach a participant is proposed at once, but answered only when the earlier
// markers are committed: so a producer needs no back-off. Markers for deleted topics hold back
// only those topics (DeferredMarkers).
//
// All calls on the shard that owns it; each ends in one call of its `done`, there too, possibly
// before it returns. A `done` must not destroy the coordinator. See TransactionBroker for the
// calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/lifetime.h"
#include "server/cluster/cluster_metadata.h"
#include "server/groups/time_in_service.h"
#include "server/replication/replicated_log.h"
#include "server/transactions/deferred_markers.h"
#include "server/transactions/end_order.h"
#include "server/transactions/marker_sender.h"
#include "server/transactions/requests.h"
#include "server/transactions/timeout_streaks.h"
#include "server/transactions/transaction_table.h"

namespace jangada::server::transactions {

/// What a coordinator needs of its node.
class CoordinatorHost : public TransactionCalls {
 public:
  virtual ClusterMetadataPtr metadata() const = 0;
  /// A producer id that was never given. Threads as for the calls of TransactionCalls.
  virtual void AllotProducerId(GroupId from, Callback<Result<int64_t>> done) = 0;
};

struct CoordinatorOptions {
  TopicPartition where;  // of __transaction_state
  ReplicaOptions replica;
  CoordinatorHost* host = nullptr;  // outlives the coordinator
  int64_t max_timeout_ms = 900'000;
  int64_t id_retention_ms = int64_t{7} * 24 * 3600 * 1000;
  /// Beyond, no id is taken. With half as much again for what is open, a checkpoint must travel in
  /// one message. Users share it as server/quotas/user_shares.h says.
  size_t max_bytes = 16 << 20;
  int64_t housekeeping_us = 10'000'000;  // how often a leader looks which ids to forget
  bool has_bucket = false;               // its node has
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

  // ---- producers and participants: coordinator.cc ----
  void Init(InitTransactions request, Callback<Result<ProducerIdentity>> done);
  void End(EndTransaction request, Callback<Result<ProducerIdentity>> done);
  /// The producer adds to its transaction over this connection: see EndOrder.
  void NoteConnection(const std::string& transactional_id, const ProducerIdentity& producer,
                      const ClientConnection& connection);
  /// One question for all these participants.
  void Answer(const TransactionQuestion& question, std::vector<GroupId> participants,
              Callback<Result<Admission>> done);
  void Abort(AbortTransaction request, Callback<Status> done);

  /// Forgets the owner's ids that have no open transaction: coordinator_upkeep.cc
  void RemoveUnused(const std::string& owner, bool validate_only,
                    Callback<Result<quotas::Removal>> done);

  // ---- after logs went back in time: coordinator_fencing.cc ----
  /// Aborts the ongoing transactions in which one of these groups takes part, because it may have
  /// lost their records. Answers how many there were.
  void AbortInvolving(std::vector<GroupId> participants, Callback<Result<size_t>> done);

  // ---- what can be seen: coordinator_views.cc ----
  void Describe(const std::string& transactional_id, Callback<Result<TransactionDescription>> done);
  Result<std::vector<TransactionDescription>> List(const ListTransactions& request) const;

  /// What the log says, applied so far.
  const TransactionTable& table() const { return table_; }

 private:
  class Machine;
  /// Called right after a command was applied or a barrier passed, with the id as it is then.
  using Judged = Callback<Result<const KeptId*>>;

  // ---- coordinator.cc ----
  void Apply(const raft::Entry& entry);
  void CountDecision(std::string_view transactional_id, TransactionNumber was_ongoing);
  void OnLeaderReady(raft::Term term);
  void OnLeadershipLost();
  Status CheckServing(std::string_view transactional_id) const;
  Status CheckRoom(std::string_view owner, size_t max_bytes) const;
  Subject SubjectOf(std::string transactional_id) const;
  /// Proposes the command, with a spare producer id if it may need one.
  template <class Raising>
  void ProposeRaising(Raising command, Judged done);
  void Propose(const Command& command, Judged done);
  /// Linearizably; nullptr where the id is not known.
  void Read(std::string transactional_id, Judged done);
  /// Also notes a request that passes.
  Status CheckNotLate(const EndTransaction& request);
  bool StampsCommits() const;
  void ProposeEnd(EndTransaction request, Callback<Result<ProducerIdentity>> done);
  void Admit(const std::string& transactional_id, std::vector<GroupId> participants,
             const Result<const KeptId*>& kept, Callback<Result<Admission>> done);
  void Verify(const TransactionQuestion& question, std::vector<GroupId> participants,
              Callback<Result<Admission>> done);
  void Inquire(const TransactionQuestion& question, Callback<Result<Admission>> done);
  void AbortOngoing(std::string transactional_id, TransactionNumber number, Callback<Status> done);

  // ---- time-outs, completions and expiry: coordinator_upkeep.cc ----
  void NoteOpen(std::string_view transactional_id);
  void ArmTick();
  void OnTick();
  void DeferMarkers();
  void TimeOut(const std::string& transactional_id, TransactionNumber number);
  void ArmHousekeeping();
  void ExpireIds();

  // ---- coordinator_fencing.cc ----
  bool MustFence() const;
  void FenceIfRestored();
  void ProposeFence(int64_t delay_us);
  void OnFenced();
  void ForceWatermark();

  // ---- coordinator_views.cc ----
  TransactionDescription DescriptionOf(const std::string& transactional_id, const KeptId& kept,
                                       size_t max_participants) const;

  // Constant after construction.
  const CoordinatorOptions options_;
  const ReplicaContext context_;
  ReplicaObserver& observer_;

  TransactionTable table_;  // the machine's; above the replica, which restores it
  bool stuck_ = false;      // an entry could not be applied: nothing after it may be
  std::pair<raft::Index, Status> last_verdict_;
  /// When this replica saw each transaction of the table begin, by its monotonic clock: an election
  /// does not restart a time-out, and no date shortens one.
  std::map<std::string, std::map<TransactionNumber, int64_t>, std::less<>> open_since_us_;
  groups::TimeInService in_service_;
  Executor::TimerId housekeeping_timer_ = 0;
  ReplicaCounters decisions_;  // only what concerns transactions

  // Where it is the ready leader; else empty.
  std::unique_ptr<MarkerSender> markers_;
  std::unique_ptr<DeferredMarkers> deferred_markers_;
  Uuid restored_cluster_;  // as the metadata had it when this replica began to lead
  std::set<std::string> timing_out_;
  TimeoutStreaks timeout_streaks_;
  EndOrder end_order_;
  Executor::TimerId tick_timer_ = 0;  // set while any transaction is open or deferred
  int64_t oldest_open_us_ = 0;        // at the last tick

  Lifetime lifetime_;
  Replica replica_;  // last: it calls the machine, which uses all of the above
};

}  // namespace jangada::server::transactions
