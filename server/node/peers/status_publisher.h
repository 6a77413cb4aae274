// StatusPublisher: tells every other node how this one is, every second, which the others take as a
// sign of life; and what changed in what it leads: a new leadership at once, and within the second
// that other followers lag. A leadership that ends is not told, since its successor's news replaces
// it. The whole list goes only
// - to a node that may have missed news: it is new, or a connection with it is;
// - to a node that does not hear some other node, and so may miss a successor's news;
// - to all when a leadership has ended without a successor, or a drain begins or ends;
// - to all now and then, should news have been lost otherwise.
// A node that has just come tells more often: it is not to wait a second to be counted among the
// living, and another to be found ready.
// Owned by group 0's shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

#include "base/executor.h"
#include "server/cluster/metadata_cache.h"
#include "server/cluster/partition_leaders.h"
#include "server/node/identity/rollback_guard.h"
#include "server/node/peers/link_watch.h"
#include "server/replication/replica.h"
#include "server/replication/transport.h"
#include "storage/log_store.h"

namespace jangada::server {

class StatusPublisher {
 public:
  struct Context {  // all outlive the teller
    NodeId self;
    Executor& executor;
    Transport& transport;
    const PartitionLeaders& leaders;
    const MetadataCache& metadata;
    const storage::LogStore& store;
    int64_t disk_stall_ms;                          // raft.disk_stall_ms
    int64_t election_timeout_ms;                    // raft.election_timeout_ms
    const RollbackGuard* rollback_guard = nullptr;  // null: no generation is told
    std::string_view commit = {};                   // of the program
    bool has_bucket = false;
    std::function<std::vector<NodeId>()> unheard = {};  // for NodeStatus; may be empty
  };

  /// `on_round` runs once a second and after each change of who can be heard.
  StatusPublisher(const Context& context, std::function<void()> on_round);

  void Start();
  void Stop();
  /// This node sees itself in the cluster for the first time: the others hear of it at once.
  void OnInCluster();
  /// This node became the ready leader of a group: the others hear of it within kGatherUs.
  void OnReadyToLead(GroupId group);
  /// Other followers lag of a group that this node leads: the others hear of it within a second.
  void OnLagging(GroupId group) { news_.insert(group); }
  /// A node that is drained, or being stopped, wants no leaderships.
  void SetDraining(bool draining);
  /// A replica of this node, group 0's included, that was found damaged.
  void OnRepair(GroupId group, RepairEvent event);
  /// A node was reached (again): it hears everything now.
  void TellAll(NodeId to);
  /// A node has connected. If it took this one for dead, it has forgotten what this one leads.
  void OnPeerAdmitted(NodeId peer) { informed_.erase(peer); }
  /// Notes which nodes the sender does not hear.
  void OnStatus(const NodeStatus& status);
  /// Some seed nodes run the last release, which raises a new cluster's level only to one that all
  /// nodes report as their newest. So this node reports the floor until the cluster has reached it.
  void OnFoundingWithOlderNodes() { founds_with_older_nodes_ = true; }
  LinkWatch& links() { return links_; }

  /// This node's own, as of now.
  NodeCondition Condition() const;
  struct Repairs {
    size_t now = 0;      // replicas being repaired
    uint64_t begun = 0;  // since this process began
    uint64_t ended = 0;
  };
  Repairs repairs() const { return {repairing_.size(), repairs_begun_, repairs_ended_}; }

 private:
  static constexpr int64_t kRoundUs = 1'000'000;
  /// The whole list is repeated as often as this rate allows, to all peers together, but within
  /// these bounds.
  static constexpr size_t kRepeatedHintsPerSecond = 50;
  static constexpr size_t kShortestRepeatSeconds = 10;
  static constexpr size_t kLongestRepeatSeconds = 300;
  /// After a handover the successor's news comes within this time.
  static constexpr int64_t kSuccessorUs = 250'000;
  /// The first rounds of a node in its cluster. Longer than its leaders' heartbeats, so that
  /// between two of them it has heard what it lacks.
  static constexpr int64_t kFirstRoundUs = 250'000;
  static constexpr int kFirstRounds = 8;
  /// The only node of a cluster has no leader to hear from, so quicker rounds come before those.
  static constexpr int64_t kLoneRoundUs = 20'000;
  static constexpr int kLoneRounds = 16;
  /// After a failover many groups change hands in one moment: they leave in one message.
  static constexpr int64_t kGatherUs = 3'000;

  /// Looks at this node, once a second and at first more often.
  void Round();
  /// Tells the others, at each whole second of the clock.
  void Beat();
  void ArmBeat();
  void LookForEndedLeaderships();
  bool LacksSuccessor(GroupId group) const;
  /// What decides whether this node wants to lead, as of the last round.
  std::tuple<bool, bool, bool> Fitness() const;
  int64_t NextPauseUs();
  void UpdateLinks();
  void LogRoom(const storage::LogStore::Usage& usage);
  /// When the disk begins to hang, and when it ends, with how long it did.
  void LogStall(const storage::LogStore::Usage& usage);
  /// For how long the disk has not finished a write, once that is too long; else 0.
  int64_t StalledMs(const storage::LogStore::Usage& usage) const;
  NodeStatus News();
  NodeStatus Full();
  FolderGeneration Generation() const;
  std::vector<NodeId> Unheard() const;
  /// The news to those that are informed, and everything to the others. It leaves at the end of the
  /// turn.
  void TellEveryone();
  void TellEveryoneNow();

  const Context context_;
  const std::function<void()> on_round_;
  std::set<GroupId> news_;     // to be told, if this node still leads them by then
  std::set<GroupId> told_;     // which the others may believe that this node leads
  std::set<NodeId> informed_;  // the members that have had the whole list, and all news since
  std::map<NodeId, std::vector<NodeId>>
      missed_by_;              // peers, and whom they miss that this node hears
  uint64_t seen_changes_ = 0;  // of the leader table, when told_ was last compared with it
  size_t seconds_since_repeat_ = 0;
  int lone_rounds_left_ = 0;
  int first_rounds_left_ = 0;
  Executor::TimerId round_timer_ = 0;
  bool is_gathering_ = false;  // a timer will tell the news
  bool draining_ = false;
  bool founds_with_older_nodes_ = false;
  LinkWatch links_{context_.election_timeout_ms};
  std::set<GroupId> repairing_;
  uint64_t repairs_begun_ = 0;
  uint64_t repairs_ended_ = 0;
  bool had_room_ = true;
  std::optional<int64_t> stalled_since_us_;  // as the log was told
  bool stopped_ = true;
};

}  // namespace jangada::server
