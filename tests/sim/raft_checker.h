// RaftChecker: the invariants of every group, after every event. It believes no node: what is
// durable it reads from the rows that reach the disks, and of these it builds a ghost of each
// group's committed log, which outlives every crash. Checked against the ghosts: election safety,
// log matching (a rolling hash per entry), leader completeness, leaders that only append, commits
// that a quorum has synced in the leader's own term, state machine safety (every replica's state at
// an index equals a replay of the ghost's entries up to there), that nothing which promises
// durability leaves before the disk has it, that votes go to logs which are no older, that a
// membership is in force only while its entry is there, and that a leader counts nothing as held by
// a follower which that does not hold. Of the store: it calls no sound entry damaged, and a
// truncation leaves no row of a removed term.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/cluster/cluster_metadata.h"
#include "server/groups/records.h"
#include "server/replication/state_machine.h"
#include "tests/sim/node.h"
#include "tests/sim/original_entries.h"
#include "tests/sim/reached.h"

namespace jangada::sim {

/// Told of the first violation; the run ends with it.
class Judge {
 public:
  virtual ~Judge() = default;
  virtual void Fail(const std::string& checker, const std::string& what) = 0;
};

/// What the committed commands of a partition allow to be removed.
struct LogPoints {
  int64_t log_start = 0;
  int64_t clean_point = 0;
  int64_t cleaned_everywhere = 0;
  int64_t delete_horizon = 0;
};

class RaftChecker final : public SimNode::Observer {
 public:
  RaftChecker(Judge& judge, Reached& reached, size_t max_producers);
  ~RaftChecker() override;

  /// Before the node's first start.
  void Watch(SimNode& node);

  // ---- SimNode::Observer ----
  void OnSend(NodeId node, GroupId group, const raft::Message& message) override;
  void AfterTurn(SimNode& node) override;
  void OnStarted(SimNode& node) override;
  void OnEnding(SimNode& node) override;

  // ---- what is known ----
  raft::Index committed(GroupId group) const;
  /// Where the group's log starts, by what is committed.
  int64_t log_start(GroupId group) const;
  /// The offset after the last record that is committed.
  int64_t end(GroupId group) const;
  /// Transactions that have begun in the group's log and have not ended, by what is committed.
  size_t open_transactions(GroupId group) const;
  LogPoints PointsOf(GroupId group) const;
  /// REQUIRES: the group is a partition, and has a committed entry.
  const server::PartitionState& StateOf(GroupId group) const;
  /// In which the group has had a leader.
  raft::Term newest_term(GroupId group) const;
  uint64_t total_committed() const { return total_committed_; }
  /// The node's replica has lost entries and is not whole again.
  bool IsDamaged(NodeId node) const;
  /// Entries of the group that the node's disk holds.
  raft::IndexRange Held(NodeId node, GroupId group) const;
  /// Those of them that are committed.
  raft::IndexRange HeldCommitted(NodeId node, GroupId group) const;
  /// At any time, to a fault or because the replica was removed.
  bool HasLostRows(NodeId node, GroupId group) const;
  std::vector<GroupId> Groups() const;
  /// The node has left the cluster: what it took for a membership counts no more.
  void Forget(NodeId node);
  /// No group hangs on this node: whatever membership is in force anywhere, as far as can be seen,
  /// the others are a majority without it.
  bool CanDoWithout(NodeId node) const;

  /// Called when a leader has appended a membership that is not committed yet. From within a turn.
  using OnChange = std::function<void(NodeId leader, const raft::Membership& to)>;
  void SetMembershipHook(OnChange hook) { on_membership_ = std::move(hook); }

  /// Called when a replica has installed a checkpoint of its leader's. From within a turn.
  using OnInstalled = std::function<void(GroupId group)>;
  void SetInstallHook(OnInstalled hook) { on_installed_ = std::move(hook); }

  /// Called when a leader has trimmed its log up to entry `base`. From within a turn.
  using OnTrimmed = std::function<void(NodeId leader, GroupId group, raft::Index base)>;
  void SetTrimHook(OnTrimmed hook) { on_trimmed_ = std::move(hook); }

  /// Called with each command that the shards of consumer groups hold for committed, in the order
  /// of each one's log. Before the first node starts.
  using OnGroupCommand = std::function<void(const server::groups::Command&)>;
  void SetGroupsHook(OnGroupCommand hook) { on_group_command_ = std::move(hook); }

  /// Called with each committed entry of any group, in the order of its log, and with the metadata
  /// that is committed by then. Before the first node starts.
  using OnCommitted =
      std::function<void(GroupId, const server::ClusterMetadata&, const raft::Entry&)>;
  void AddEntryHook(OnCommitted hook) { on_entry_.push_back(std::move(hook)); }

  /// Called with each gap and thinned batch that reaches a disk. From within a write.
  using OnCleaned = std::function<void(NodeId, GroupId, const raft::Entry&)>;
  void SetCleanedHook(OnCleaned hook) { on_cleaned_ = std::move(hook); }

 private:
  class Disk;

  struct EntryId {
    raft::Term term = 0;
    uint64_t chain = 0;  // of this entry and all before it
    bool is_membership = false;
  };
  /// It ends with an entry behind `beyond`, which is committed and held by whoever had lost rows.
  struct Repair {
    raft::Index beyond = 0;
    uint64_t losses = 0;  // so far
  };
  struct Ghost {
    std::map<raft::Term, NodeId> leaders;
    std::vector<EntryId> log;                          // [i] is entry i + 1
    std::vector<raft::Index> memberships;              // of the entries of `log`
    std::unordered_map<uint64_t, uint64_t> chains;     // (index, term) -> chain, of all logs ever
    std::unordered_map<uint64_t, uint32_t> holders;    // (index, term) -> nodes that ever synced it
    std::unordered_map<raft::Index, uint64_t> states;  // hash of the machine after the entry
    std::unique_ptr<server::StateMachine> machine;     // of the ghost's log
    raft::Index applied = 0;
    int64_t end = 0;                                 // the offset after the last record
    std::vector<int64_t> ends;                       // [i] is that after entry i + 1
    std::map<raft::Term, raft::Index> committed_in;  // up to where each term's leader committed
    std::pair<NodeId, raft::Term> asked_to_lead;     // by a leader of that term
    std::map<std::pair<raft::Term, NodeId>, raft::Position> campaigns;  // the candidate's last
    /// How often a follower had lost rows when the leader of the term learned of it.
    std::map<std::pair<raft::Term, NodeId>, uint64_t> told_of;
    /// The same when that leader first counted it as whole.
    std::map<std::pair<raft::Term, NodeId>, uint64_t> losses_of_whole;
    /// Of replicas that the leader of the term knows to have lost rows.
    std::map<std::pair<raft::Term, NodeId>, Repair> repairs;

    /// Of the newest membership among the entries up to `index`; 0: there is none.
    raft::Index MembershipAt(raft::Index index) const {
      const auto after = std::upper_bound(memberships.begin(), memberships.end(), index);
      return after == memberships.begin() ? 0 : *std::prev(after);
    }
    /// What a leader of `term` must hold. Not what later terms committed: it may learn only after
    /// them that it was elected.
    raft::Index CommittedBefore(raft::Term term) const {
      const auto later = committed_in.lower_bound(term);
      return later == committed_in.begin() ? 0 : std::prev(later)->second;
    }
  };
  /// One node's replica of one group.
  struct Replica {
    // On the disk.
    raft::HardState hard_state;
    raft::Index base = 0;  // before the first entry held
    uint64_t base_chain = 0;
    bool base_known = true;
    std::vector<EntryId> entries;  // one for each index, also of a gap
    raft::Index checkpointed = 0;  // the state in its checkpoint is that after this entry
    raft::Index last_cleaned = 0;  // of the cleaned entries that were written here
    bool damaged = false;
    raft::Membership last_seen;      // in force when a process here was last looked at
    int64_t last_term_since_us = 0;  // when the first entry of the newest term was written
    uint64_t losses = 0;             // how often rows were lost here, or found damaged
    bool lost_again = false;         // the last time while it was being repaired
    bool lost_votes = false;         // with rows, and the store has not said so yet
    bool erased = false;             // the group was, at some time
    bool truncated = false;          // since its term rows were last checked
    // In the process.
    raft::RoleChange role;
    raft::Index commit = 0;
    raft::Index durable = 0;
    raft::Index first = 0;
    raft::Index appended = 0;
    raft::Index applied = 0;
    raft::Index machine = 0;
    raft::MembershipAt membership;
    raft::Term term_at_start = 0;
    uint64_t starts = 0;
    uint64_t damage_found = 0;
    uint64_t installed = 0;
    uint64_t checkpoints = 0;  // of its own
    bool repairing = false;

    void ForgetProcess() {
      role = {};
      commit = durable = appended = applied = machine = 0;
      repairing = false;
      membership = {};
    }
    raft::Index last() const { return base + entries.size(); }
    const EntryId* At(raft::Index index) const {
      return index <= base || index > last() ? nullptr : &entries[index - base - 1];
    }
  };
  struct Watched {
    SimNode* node = nullptr;
    std::unique_ptr<Disk> disk;
    std::map<GroupId, Replica> replicas;
  };

  static std::string Place(raft::Index index, raft::Term term);  // "index@term"
  static uint64_t Key(raft::Index index, raft::Term term) { return index << 24 ^ term; }

  Ghost& GhostOf(GroupId group) { return ghosts_[group]; }
  std::unique_ptr<server::StateMachine> MakeGhostMachine(GroupId group);
  void Fail(const std::string& checker, NodeId node, GroupId group, const std::string& what);

  // ---- rows ----
  /// The row as it was before deleted records in it were blanked.
  std::string_view Unblanked(GroupId group, raft::Index index, std::string_view row);
  void OnEntry(Watched& watched, GroupId group, raft::Index index, std::string_view value);
  void OnAppended(Watched& watched, GroupId group, raft::Index index, const EntryId& entry);
  void OnLogTrimmed(Watched& watched, GroupId group, raft::Index next);
  void OnEntriesGone(Watched& watched, std::string_view begin, std::string_view end);
  void OnTruncated(Watched& watched, GroupId group, raft::Index first);
  void OnMeta(Watched& watched, std::string_view key, std::string_view value);
  void OnCheckpoint(Watched& watched, GroupId group, std::string_view value);
  void CheckVoteOfLedTerm(const Watched& watched, GroupId group, const Replica& replica,
                          const raft::HardState& next);
  void OnGroupErased(Watched& watched, GroupId group);
  void Rescan(Watched& watched);

  // ---- compaction: raft_cleaning.cc ----
  /// False: the row is no gap and no thinned batch.
  bool TakeCleaned(Watched& watched, GroupId group, raft::Index index, std::string_view row);
  void AppendCleaned(Watched& watched, GroupId group, const raft::Entry& entry);
  void RescanEntry(Watched& watched, std::string_view key, std::string_view row);

  // ---- what is said ----
  void CheckVoteForAnOlderLog(NodeId node, GroupId group, const raft::Message& message);
  void CheckEndOfRepair(Watched& watched, GroupId group, const raft::Message& message);

  // ---- processes ----
  void Observe(Watched& watched, GroupId group);
  void CheckDamageIsReal(const Watched& watched);
  void CheckTermRows(const Watched& watched, GroupId group, const Replica& replica);
  void CheckMembershipInForce(const Watched& watched, GroupId group, const Replica& replica,
                              const raft::RaftStatus& status);
  void CheckEndOffset(const Watched& watched, GroupId group, const raft::RaftStatus& status,
                      int64_t end);
  void CheckMatches(const Watched& watched, GroupId group, const raft::RaftStatus& status);
  void OnRole(Watched& watched, GroupId group, Replica& replica, const raft::RaftStatus& status);
  void CountKeptSuffix(const Replica& replica, const raft::RaftStatus& status);
  void OnMembership(Watched& watched, GroupId group, Replica& replica,
                    const raft::RaftStatus& status);
  void OnCommit(Watched& watched, GroupId group, Replica& replica, const raft::RaftStatus& status,
                const std::optional<raft::Membership>& replaced);
  void ExtendGhost(GroupId group, raft::Index commit, raft::Term term, uint32_t holders);
  void ApplyToGhost(GroupId group, SimNode& holder);
  void OnApplied(Watched& watched, GroupId group, Replica& replica, server::Replica& real);
  bool IsQuorum(const raft::Membership& membership, uint32_t holders) const;

  Judge& judge_;
  Reached& reached_;
  OriginalEntries originals_;
  const size_t max_producers_;
  OnChange on_membership_;
  OnInstalled on_installed_;
  OnTrimmed on_trimmed_;
  OnGroupCommand on_group_command_;
  std::vector<OnCommitted> on_entry_;
  OnCleaned on_cleaned_;
  /// What group 0's log results in.
  server::ClusterMetadataPtr decided_ = std::make_shared<const server::ClusterMetadata>();
  std::map<NodeId, Watched> nodes_;
  std::map<GroupId, Ghost> ghosts_;
  uint64_t total_committed_ = 0;
};

/// Of all that a machine's log results in.
uint64_t StateHash(const server::StateMachine& machine);

}  // namespace jangada::sim
