// Replica: drives one raft::Raft on one shard. Calls come down (Append), messages come in (Step);
// at the end of the shard's turn it takes one Ready and carries it out: persist, send, apply, in
// the order that Ready's groups state. It owns the group's pending proposals and reads.
//
// Parts with their own state do the rest: Applier, Checkpointer, Replicator, Repairer, Campaigner,
// GroupHeartbeats, LogCleaning, CleanedCopies and HiddenEntries. They share a ReplicaCore, and call
// back through ReplicaDriver only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "server/replication/applier.h"
#include "server/replication/campaigner.h"
#include "server/replication/checkpointer.h"
#include "server/replication/cleaned_copies.h"
#include "server/replication/group_heartbeats.h"
#include "server/replication/hidden_entries.h"
#include "server/replication/log_cleaning.h"
#include "server/replication/log_reader.h"
#include "server/replication/pending_proposals.h"
#include "server/replication/read_barriers.h"
#include "server/replication/repairer.h"
#include "server/replication/replica_core.h"
#include "server/replication/replicator.h"
#include "server/replication/state_machine.h"
#include "server/replication/voter_probe.h"
#include "server/replication/write_queue.h"

namespace jangada::server {

/// A copy that was found damaged on its way back (raft/repair.cc).
enum class RepairEvent : uint8_t {
  kBegan,    // it neither votes nor leads, and is repaired from its peers
  kEnded,    // it is whole again
  kDropped,  // the replica was removed before that
};

/// What an operator orders where the majority of a group is lost for good: `jangada recover`.
struct LoneContinuation {
  raft::Position last;  // the end of this replica's log, as the operator saw it
  /// Of the entry that makes this replica the only voter. Higher than any that the group had, also
  /// among those that are lost: who led last then leads no more, for clients too.
  raft::Term term = 0;
  /// Nothing of the group is left anywhere: it begins anew here, empty, at this offset.
  std::optional<int64_t> begin_at;
  /// A command that tells the state machine that entries may be lost. It is written in the same
  /// step, so the group never serves without it. Not used with `begin_at`.
  std::optional<Bytes> command = {};
};

/// Told of what concerns others than the group itself. On the shard.
class ReplicaObserver {
 public:
  virtual ~ReplicaObserver() = default;
  /// Role, term or known leader changed; or `ready` did.
  virtual void OnRoleChange(GroupId group, const raft::RoleChange& change, bool ready) = 0;
  virtual void OnRepair(GroupId group, RepairEvent event) {}
  /// At the ready leader of `term`: other followers lag than before.
  virtual void OnLagging(GroupId group, raft::Term term, const std::vector<NodeId>& nodes) {}
  /// The replica takes a turn, in which its vitals may change. An idle one takes none.
  virtual void OnActivity(GroupId group) {}
  /// The store failed in a way after which nothing is known: stop the node.
  virtual void OnFatal(GroupId group, const Error& error) = 0;
};

class Replica final : private ReplicaDriver, private Applier::Listener {
 public:
  Replica(const ReplicaOptions& options, const ReplicaContext& context,
          std::unique_ptr<StateMachine> machine, ReplicaObserver& observer);
  ~Replica() override;
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  /// Starts from what the store loaded (a fresh GroupState for a new group).
  /// `bootstrap`: the voters that the group began with, if it is being created here, or if `state`
  /// is damaged (its own record of them may be lost; a damaged replica neither votes nor campaigns
  /// until it is repaired, so naming them is safe); else empty.
  Status Start(const storage::GroupState& state, const raft::Membership& bootstrap);
  /// Ends every pending call with kShuttingDown and writes a last checkpoint; `done` after that.
  /// Then it may be destroyed. REQUIRES: started.
  void Stop(Callback<> done);
  /// Stops without a checkpoint and erases everything that the group has in the store.
  void Remove(Callback<Status> done);

  void Step(raft::Message message);
  void OnPeerUnreachable(NodeId peer);

  /// kRecords: base offset assigned here, in order. `done` runs once: the position after commit
  /// *and* apply; kNotLeader only if it is certainly not in the log; kTimeout or kShuttingDown if
  /// its fate is unknown, at `deadline_us` of the shard's clock (0: none)
  /// and after options.proposal_timeout_us at the latest. `payload_crc`: see raft::Entry.
  void Append(raft::EntryType type, Bytes payload, int32_t record_count,
              Callback<Result<Proposed>> done, int64_t deadline_us = 0, uint32_t payload_crc = 0);
  /// As Append, but it returns a refusal: then the entry is not in the log, and `done` never runs.
  /// Otherwise `done` runs after this call has returned.
  Status TryAppend(raft::EntryType type, Bytes payload, int32_t record_count,
                   Callback<Result<Proposed>> done, int64_t deadline_us = 0,
                   uint32_t payload_crc = 0);
  /// The offset after the last record of this log, committed or not.
  int64_t log_end_offset() const;
  /// The offset of the next record that is proposed. REQUIRES: IsReadyLeader().
  int64_t next_offset() const { return next_offset_; }

  /// A change of the voters first waits for their majority: see voter_probe.h.
  void ProposeMembership(const raft::MembershipTarget& target, Callback<Result<Proposed>> done);
  Status TransferLeadership(NodeId to);
  /// For `lease_us`, and while it leads, this replica copies its log to each learner no faster.
  void LimitCopyRate(int64_t bytes_per_second, int64_t lease_us) {
    replicator_.LimitCopyRate(bytes_per_second, lease_us);
  }
  void Campaign() { campaigner_.Campaign(); }
  /// From the shard's ElectionQueue.
  void OnTurnToCampaign() { campaigner_.OnTurnToCampaign(); }
  /// Overrules the group: from now on this replica is its only voter, whoever voted before, and all
  /// that its log holds is committed. Only an operator can know that the others never come back.
  /// `done` once that is durable; ordered again it changes nothing. kFailedPrecondition: this
  /// replica is not as it was seen; kUnavailable: the group has a leader, as far as is known here.
  void ContinueAlone(const LoneContinuation& order, Callback<Status> done);
  /// `done` once everything that was acknowledged before this call is applied here (ReadIndex).
  void ReadBarrier(Callback<Status> done);

  /// Entries that end after `offset`, kRecords only, committed only: from the cache at once
  /// where it can, else through the store. Never blocks.
  void ReadOffset(int64_t offset, size_t max_bytes,
                  Callback<Result<std::vector<raft::Entry>>> done);

  /// The first committed record at or after the time, as LogStore::FindTimestamp; from the disk,
  /// once it has all that was applied before this call.
  void FindTimestamp(int64_t timestamp_ms, Callback<Result<storage::OffsetAndTime>> done);

  /// Runs `done` once every entry up to `index` is synced here; with an error if the replica stops
  /// or starts again before.
  void WhenSynced(raft::Index index, Callback<Status> done);

  /// Writes a checkpoint now, and drops from the disk what lies below the log start offset. For the
  /// shard, which bounds what all its groups would replay. `done` (optional) once it is durable.
  void TakeCheckpoint(Callback<Status> done) { checkpointer_.Take(std::move(done)); }
  /// Bytes of log applied since the last checkpoint: what a restart would replay.
  size_t replay_bytes() const;
  /// The machine's log start offset moved.
  void OnLogStartMoved() {
    checkpointer_.OnLogStartMoved();
    repairer_.OnLogStartMoved();
  }

  /// Drops from the store exactly what lies below the log start offset, including the
  /// deleted records of the first batch. kUnavailable: not now.
  void DropDeleted(Callback<Status> done);
  /// Gives committed entries other payloads, in the store and for all later reads.
  void ReplaceEntries(std::vector<raft::Entry> entries, Callback<Status> done) override;

  const LogCleaning& cleaning() const { return cleaning_; }

  /// The store has found damaged entries of this group.
  void OnDamage() { repairer_.OnDamage(); }
  /// An operator's check has read its log.
  void OnDamageChecked() { repairer_.AskAgain(); }
  /// See HiddenEntries::GiveUp.
  void GiveUpHidden(const LogHole& named, Callback<Status> done) {
    hidden_entries_.GiveUp(named, std::move(done));
  }
  /// Another member asks for sound copies of its damaged entries.
  void Donate(const RepairRequest& request, Callback<Result<RepairAnswer>> done) {
    repairer_.Donate(request, std::move(done));
  }

  // ---- readers at followers: replica_readers.cc ----
  /// Whether this replica follows a leader that it hears, and has a whole log that reaches as far
  /// as its machine and nearly as far as what it knows to be committed.
  bool IsFollowerInSync() const;
  /// Changes when the log is loaded again or a leader's checkpoint is installed.
  uint64_t log_generation() const;
  /// A reader was served at this follower: for a while what it applies stays in the cache.
  void ExpectReaders() { applier_.ExpectReaders(); }
  /// The first of `nodes` on which this leader has a follower in sync. That one learns of commits
  /// at once from now on.
  std::optional<NodeId> ChooseFollowerToRead(const std::vector<NodeId>& nodes);

  /// False while it is stopped or starts again. status() then tells of a core that it has left.
  bool IsRunning() const { return core_.running(); }
  bool IsReadyLeader() const;
  /// Whether the leader of the term before has asked it to take over. REQUIRES: IsReadyLeader().
  bool LeadsByHandover() const { return ready_term_ == handed_over_term_; }
  /// Check-quorum does not count time in which the shard could not run, or answers were queued on a
  /// congested link. So a leader may have been replaced for this much longer than an election
  /// takes, and not know it yet.
  int64_t RecentPauseUs() const;
  /// kNotLeader or kUnavailable with a sentence, or OK for the ready leader.
  Status CheckReadyLeader() const;
  raft::RaftStatus status() const;
  /// Since this replica was made.
  ReplicaCounters counters() const { return core_.Totals(); }
  /// Cheap: no list of anything. `waiting_fetches` is the partition's to fill in.
  ReplicaVitals vitals() const;
  /// Adds what this replica, if it is the ready leader, knows of its followers.
  void AddLagOfPeers(std::map<NodeId, PeerLag>& peers) const;
  /// The last configuration known to be committed: who votes, and who may be deleted.
  raft::MembershipAt committed_membership() const;
  raft::Index applied() const;
  /// How far the state machine's state reaches: beyond applied() while a checkpoint that covers
  /// more than the log holds yet is being caught up with.
  raft::Index machine_applied() const;
  StateMachine& machine();

 private:
  using Phase = ReplicaCore::Phase;

  // ---- turns and requests: replica.cc ----
  void Touch() override;
  void ScheduleTurn() override;
  void LookAround() override;
  void HearDisk(raft::Ticks now);
  void Turn();
  void ArmTimer();
  std::optional<int64_t> CoreDueUs() const;
  void OnTimer();
  void WatchLag();
  void AskForReads();
  void AppendMembership(const raft::MembershipTarget& target, Callback<Result<Proposed>> done);
  Result<Proposed> Propose(raft::EntryType type, Bytes payload, int32_t record_count,
                           uint32_t payload_crc);
  void AwaitCommit(const Proposed& proposed, int64_t deadline_us, Callback<Result<Proposed>> done);
  Status CheckRunning() const;
  Error NotLeader() const;
  static Error ShuttingDown();

  // ---- carrying out a Ready: replica_ready.cc ----
  void CarryOut(raft::Ready ready);
  void OnRoleChange(const raft::RoleChange& change);
  void OnLeadershipLost();
  void BecomeReady();
  void InstallSnapshot(const raft::Ready::Install& install, storage::GroupWrite* write);
  void AssignOffsets(std::vector<raft::Entry>* entries);
  void EndRepair(storage::GroupWrite* write);
  void Persist(raft::Ready* ready, storage::GroupWrite write);
  void OnPersisted(uint64_t number, std::vector<raft::Message> messages);
  void Send(std::vector<raft::Message> messages);
  void OnEntryApplied(const raft::Entry& entry) override;
  void OnSkipped(const raft::Position& last) override;
  void OnApplied(raft::Index index) override;
  bool Serves() const override { return ready_term_ != 0; }
  bool TakeJoinMark() override { return std::exchange(must_mark_join_, false); }
  void ForgetCleaning(storage::GroupWrite* write);

  // ---- start, stop, a store that fails: replica_lifecycle.cc ----
  Status Open(const storage::GroupState& state, const raft::Membership& bootstrap,
              bool keep_machine);
  void NoteWhetherItJoins(const storage::GroupState& state, const raft::Membership& bootstrap);
  void BootstrapGroup();
  void CancelTimers();
  void StopWork();
  void OnStoreError(const Error& error) override;
  void Withhold(const storage::DamagedEntry& entry) override;
  void DropUncommitted(const storage::DamagedEntry& entry) override;
  void StartOver(OpenedCheckpoint opened) override;
  /// Takes what is withheld out of a state that the store has loaded. False: it is not in there.
  bool LeaveOutWithheld(storage::GroupState* state) const;
  void OnDiskFull(const Error& error);
  void Pause(const Error& error);
  void StartAgain(const Error& error);
  void Reload(bool keep_machine);
  void Reopen(Result<storage::GroupState> state, bool keep_machine = true);

  // ---- deleted records: replica_erasure.cc ----
  void BlankDeleted(raft::Entry first, int64_t log_start_offset, Callback<Status> done);

  // ---- without a majority: replica_recovery.cc ----
  struct Recovery;
  Status CheckOrder(const LoneContinuation& order) const;
  Result<std::optional<raft::Entry>> GapToCheckpoint(const storage::GroupState& state,
                                                     raft::Term term) const;
  void OverruleMembers(Recovery recovery, Result<storage::GroupState> state);
  void EndRecovery(Recovery recovery, Status outcome);
  void ReopenAfter(Recovery recovery, Result<storage::GroupState> state);
  template <class T>
  Callback<T> NextStep(Recovery recovery, void (Replica::*step)(Recovery, T));

  /// For a read of the store: whoever reads is answered even if the replica was stopped or started
  /// again since, and damage that is found is told to this replica.
  template <class T>
  Callback<Result<T>> Reader(int64_t offset, Callback<Result<T>> done) {
    return
        [this, offset, alive = core_.session(), done = std::move(done)](Result<T> found) mutable {
          if (found.ok() || found.error().code != ErrorCode::kDataCorrupt) {
            return done(std::move(found));
          }
          if (alive.expired()) return done(ShuttingDown());
          repairer_.OnDamage();
          done(repairer_.ErrorOfRead(offset));
        };
  }

  ReplicaCore core_;
  ReplicaObserver& observer_;
  const std::unique_ptr<StateMachine> machine_;

  // The log. log_end_offset_ is the end of the last entry that was handed to the store;
  // next_offset_ is that of the next proposal, and true only at the ready leader.
  WriteQueue writes_;
  LogReader log_;
  int64_t log_end_offset_ = 0;
  int64_t next_offset_ = 0;
  struct Withheld {
    TrimPoint from;  // the first entry that the store has and the core has not
    bool needs_refill = true;
  };
  std::optional<Withheld> withheld_;

  Applier applier_;
  Checkpointer checkpointer_;
  LogCleaning cleaning_;
  CleanedCopies cleaned_copies_;
  Replicator replicator_;
  Repairer repairer_;
  HiddenEntries hidden_entries_{core_, *this, applier_, checkpointer_, repairer_};
  Campaigner campaigner_;
  GroupHeartbeats heartbeats_;

  // Requests under way.
  PendingProposals proposals_;
  ReadBarriers reads_;
  VoterProbe voter_probe_{core_.executor()};
  std::vector<std::pair<raft::Index, Callback<Status>>> until_synced_;

  // The role.
  raft::RoleChange role_;
  raft::Term ready_term_ = 0;        // this term's no-op is applied here, and this replica leads it
  raft::Term handed_over_term_ = 0;  // the last for which a leader told this replica to campaign
  bool joining_ = false;  // made anew beside a group that lives; `repairing` too until it is whole
  bool must_mark_join_ = false;  // by its first write

  // Turns and the timer.
  bool turn_scheduled_ = false;
  Executor::TimerId timer_ = 0;
  int64_t timer_at_us_ = 0;
};

}  // namespace jangada::server
