// ReplicaCore: what all parts of a Replica share: the Raft core, the phase of its life, its clock
// and its counters. ReplicaDriver is the way back, from a part to the replica that takes the turns.
// On the group's shard.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "raft/raft.h"
#include "server/replication/replica_options.h"
#include "server/replication/replica_stats.h"

namespace jangada::server {

struct OpenedCheckpoint;

class ReplicaDriver {
 public:
  virtual ~ReplicaDriver() = default;
  /// Brings the core's time up to date. Call it before a call of the core, and ScheduleTurn after.
  virtual void Touch() = 0;
  /// Carries out the core's Ready at the end of the shard's turn.
  virtual void ScheduleTurn() = 0;
  /// Touch, then a turn only if the core has something to do.
  virtual void LookAround() = 0;
  /// The replica may have stopped, or begun to reload, when this returns.
  virtual void OnStoreError(const Error& error) = 0;
  /// No copy of the entry will come, and the replica cannot go on with it. It starts again as one
  /// that has lost its log from there on. The store keeps all until a leader or an operator
  /// overwrites it. REQUIRES: the entry is not applied.
  virtual void Withhold(const storage::DamagedEntry& entry) = 0;
  /// The same for an entry that no other member holds: nothing that was promised is lost with it,
  /// so the replica goes on voting. REQUIRES: the entry's type is known.
  virtual void DropUncommitted(const storage::DamagedEntry& entry) = 0;
  /// The replica drops its log, goes on from another member's checkpoint, and is refilled.
  virtual void StartOver(OpenedCheckpoint opened) = 0;
  /// Writes other payloads in the place of stored entries.
  virtual void ReplaceEntries(std::vector<raft::Entry> entries, Callback<Status> done) = 0;
  /// The machine was told that it leads, and not yet that this has ended.
  virtual bool Serves() const = 0;
  /// For GroupWrite::joins: true once, for the first write of a replica that joins its group.
  virtual bool TakeJoinMark() = 0;
};

class ReplicaCore {
 public:
  enum class Phase : uint8_t { kNew, kRunning, kReloading, kStopped };

  ReplicaCore(const ReplicaOptions& options, const ReplicaContext& context)
      : options_(options), context_(context) {}

  const ReplicaOptions& options() const { return options_; }
  const ReplicaContext& context() const { return context_; }
  GroupId group() const { return options_.group; }
  Executor& executor() const { return context_.executor; }

  /// Runs a new Raft core, in place of the one before.
  void Run(raft::Restored restored);
  /// Drops the completions that are under way. No call reaches the core until the next Run.
  void Pause();
  void Stop() { phase_ = Phase::kStopped; }

  Phase phase() const { return phase_; }
  bool running() const { return phase_ == Phase::kRunning; }
  /// False until the first Run.
  bool has_raft() const { return raft_ != nullptr; }
  /// REQUIRES: has_raft().
  raft::Raft* operator->() const { return raft_.get(); }
  raft::Raft& operator*() const { return *raft_; }

  /// The log is damaged, or new beside a group that lives, and is not in sync yet.
  bool repairing() const { return repairing_; }
  void EndRepair() { repairing_ = false; }

  raft::Ticks TicksOf(int64_t us) const { return static_cast<raft::Ticks>(us / options_.tick_us); }
  /// By the clock with which the shard judges who is silent.
  raft::Ticks NowTicks() const;

  ReplicaCounters& counters() { return counters_; }
  /// The counters, with the elections of the core that runs.
  ReplicaCounters Totals() const;

  /// Expires when the replica is destroyed or paused.
  std::weak_ptr<bool> session() const { return session_; }
  /// A completion that is dropped if the session has expired since.
  template <class F>
  auto InSession(F function) const {
    return [alive = session(), function = std::move(function)](auto&&... args) mutable {
      if (!alive.expired()) function(std::forward<decltype(args)>(args)...);
    };
  }

 private:
  // Constant after construction.
  const ReplicaOptions options_;
  const ReplicaContext context_;

  // 1. raft_ exists while the phase is kRunning; no call changes it in another phase.
  // 2. counters_ holds the elections of earlier cores only.
  std::unique_ptr<raft::Raft> raft_;
  Phase phase_ = Phase::kNew;
  bool repairing_ = false;
  ReplicaCounters counters_;
  std::shared_ptr<bool> session_ = std::make_shared<bool>(true);
};

}  // namespace jangada::server
