// Repairer: replaces the damaged entries of one replica by sound copies from any other member, and
// touches nothing else (protocol-aware recovery: Alagappan et al., FAST 2018). It needs no leader.
// Meanwhile the replica votes, leads and serves what is sound.
//
// It goes through the store's table of damage, one entry at a time, and again after a growing pause
// while any is left. An entry is lost only when every other member has said that it has no sound
// copy. A part of Replica, on the group's shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/replication/checkpointer.h"
#include "server/replication/cleaned_copies.h"
#include "server/replication/log_reader.h"
#include "server/replication/repair_calls.h"
#include "server/replication/replica_core.h"

namespace jangada::server {

class Repairer {
 public:
  Repairer(ReplicaCore& core, ReplicaDriver& driver, const LogReader& log, const Applier& applier,
           Checkpointer& checkpointer, LogCleaning& cleaning, CleanedCopies& copies)
      : core_(core),
        driver_(driver),
        log_(log),
        applier_(applier),
        checkpointer_(checkpointer),
        cleaning_(cleaning),
        copies_(copies) {}
  ~Repairer() { Cancel(); }
  Repairer(const Repairer&) = delete;
  Repairer& operator=(const Repairer&) = delete;

  /// The store's table may have a new entry of this group.
  void OnDamage();
  /// OnDamage, but it also asks again for lost entries: the leader may have placeholders by now.
  void AskAgain();
  /// Damage in deleted records ends with a trim to exactly there.
  void OnLogStartMoved();
  /// Tells the core which entries count as no copy. At the start of each turn.
  void UpdateCore();
  void Cancel();

  /// Answers the same question of another member. `done` runs even if this replica stops.
  void Donate(const RepairRequest& request, Callback<Result<RepairAnswer>> done);
  /// What a reader of `offset` is told when the store has reported damage.
  Error ErrorOfRead(int64_t offset) const;

 private:
  using Copy = RepairAnswer::Copy;

  /// The search for a sound copy of one entry.
  struct Search {
    storage::DamagedEntry entry;
    std::vector<NodeId> peers;
    size_t asked = 0;
    std::map<NodeId, Copy> answers = {};
  };

  storage::DamageTable& table() const { return core_.context().store.damage(); }
  bool IsInLog(const raft::Position& position) const;

  void OfferLeadership();
  void BeginPass(bool with_lost);
  void GoOnFrom(raft::Index index);
  void EndPass();
  void BeginSearch(raft::Index index);
  void AskNext(Search search);
  void OnAnswer(Search search, const Result<Bytes>& bytes);
  /// Whether `copy` is what the log held at its index, as far as that is still known.
  bool Fits(const raft::Entry& copy) const;
  /// Whether a donor that has cleaned below `cleaned` may have given the copy.
  bool IsCleanEnough(const raft::Entry& copy, int64_t cleaned) const;
  void TakeCopies(Search search, RepairAnswer answer);
  RepairAnswer SoundAnswer(std::vector<raft::Entry> entries, int64_t cleaned) const;
  void Replace(std::vector<raft::Entry> entries);
  void OnNoCopy(const Search& search);

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  const LogReader& log_;
  const Applier& applier_;
  Checkpointer& checkpointer_;
  LogCleaning& cleaning_;
  CleanedCopies& copies_;

  bool in_pass_ = false;
  bool has_repaired_ = false;  // in this pass
  bool with_lost_ = false;     // this pass also asks again for entries that were lost
  uint64_t found_before_ = 0;  // DamageTable::Totals::found when the last pass began
  NodeId last_donor_;          // is asked first, so that a silent peer delays one entry only
  int64_t pause_us_ = 0;       // before the next pass; 0: no damage is known
  size_t offers_ = 0;          // of the leadership, since the lost entries were last asked for
  raft::Term offered_in_ = 0;  // the term of the last one
  Executor::TimerId timer_ = 0;
};

}  // namespace jangada::server
