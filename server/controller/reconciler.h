// Reconciler: makes this node's replicas what the cluster metadata says. Diffs each new version
// against what runs here, moves the memberships of the groups led here towards the desired
// replicas, and gives leaderships back to preferred leaders, gently, or away while this node's disk
// is full. Soft state only: a restart starts over from metadata and disk. Runs on the controller's
// executor (group 0's shard).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/callback.h"
#include "base/executor.h"
#include "base/ids.h"
#include "base/result.h"
#include "raft/raft.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/move_throttles.h"
#include "server/controller/liveness.h"
#include "server/replication/transport.h"

namespace jangada::server {

/// "Does the committed membership of this group exclude me?"
struct ExcludedQuestion {
  GroupId group;
  static void Fields(auto& m, auto& v) { v(m.group); }
};
struct ExcludedAnswer {
  bool excluded = false;
  raft::Term term = 0;               // of the leader that says so
  raft::Index membership_index = 0;  // of the committed membership
  static void Fields(auto& m, auto& v) { v(m.excluded), v(m.term), v(m.membership_index); }
};

/// The replicas of a node, as the reconciler commands them; implemented by the node. Calls return
/// at once; callbacks come back on the reconciler's executor. Calls for one group take effect in
/// their order.
class LocalReplicas {
 public:
  virtual ~LocalReplicas() = default;

  /// Starts the partition's replica from what is on disk, or new. `bootstrap`: the group is being
  /// created and partition.first_voters vote in it; otherwise, and where it was erased here
  /// before, a new one starts empty and waits for a leader.
  virtual void StartPartition(const PartitionInfo& partition,
                              std::shared_ptr<const TopicInfo> topic, bool bootstrap) = 0;
  /// Stops the replica, if it runs, and erases all of the group's data.
  virtual void ErasePartition(GroupId group) = 0;
  /// The topic has other settings, or went into the trash or out of it.
  virtual void UpdateConfig(GroupId group, std::shared_ptr<const TopicInfo> topic) = 0;
  /// Whether this node's disk has space for produced records.
  virtual bool HasRoom() const = 0;

  /// nullopt: no such replica runs here.
  virtual void QueryStatus(GroupId group, Callback<std::optional<raft::RaftStatus>> done) = 0;
  virtual void ProposeMembership(GroupId group, raft::MembershipTarget target,
                                 Callback<Status> done) = 0;
  virtual void TransferLeadership(GroupId group, NodeId to, Callback<Status> done) = 0;
  /// See Replica::LimitCopyRate.
  virtual void LimitCopyRate(GroupId group, int64_t bytes_per_second, int64_t lease_us) = 0;
};

/// What the reconciler needs of the controller's front; Controller is it.
class ReconcilerFront {
 public:
  virtual ~ReconcilerFront() = default;
  /// This node's disk. Metadata in which it has another one is of a past that this disk had no
  /// part in.
  virtual Uuid disk_id() const = 0;
  /// Last index of group 0's log on this disk when the node started. Metadata before it is
  /// replayed history: what this node did then must not be done again (a group that it erased must
  /// not be bootstrapped).
  virtual uint64_t replay_until() const = 0;
  /// Tells the controller's leader that the group's committed membership is the desired one.
  virtual void ReportSettled(GroupId group, uint64_t revision, Callback<Status> done) = 0;
  /// Erases the marks of moves that have ended (move_throttles.h).
  virtual void UnmarkMoves(ClusterConfigChanges marks, Callback<Status> done) = 0;
};

class Reconciler {
 public:
  struct Options {
    NodeId self;
    int64_t round_us = 250'000;             // between two looks at unsettled groups
    int64_t preferred_live_us = 3'000'000;  // a preferred leader must have been back for this long
    size_t transfers_per_round = 4;         // leaderships handed back; more on a large node
    size_t steps_per_round = 64;            // groups asked for their status; likewise
    bool has_bucket = false;
  };
  struct Context {  // all outlive the reconciler
    Executor& executor;
    Transport& transport;
    const Liveness& liveness;
    LocalReplicas& host;
    ReconcilerFront& settle;
  };

  /// `on_disk`: every partition group that the store holds. None of them runs yet: the reconciler
  /// starts them when metadata tells it their topic.
  Reconciler(const Options& options, const Context& context, std::vector<GroupId> on_disk);
  ~Reconciler();
  Reconciler(const Reconciler&) = delete;
  Reconciler& operator=(const Reconciler&) = delete;

  void OnMetadata(ClusterMetadataPtr metadata);
  /// A replica here became ready to lead `group`, or leads it no longer.
  void OnLeadership(GroupId group, bool leading);
  /// Tells whether the transfers of leadership that were begun here have succeeded.
  void OnRoleChange(GroupId group, const raft::RoleChange& change);
  /// Peer calls whose method begins with kCallPrefix.
  void OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply);
  /// Ends the timers: nothing is commanded any more.
  void Stop();

  static constexpr const char* kCallPrefix = "reconciler.";

  struct Impl;

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace jangada::server
