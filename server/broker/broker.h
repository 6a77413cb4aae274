// Broker: the only API for listeners (gRPC, Kafka). It knows which shard owns what and who leads
// it; listeners know protocols. Every call may come from any thread, returns at once, and ends in
// one call of `done`, on an unspecified thread, which must not block.
//
// Errors of every partition call: kUnknownTopic (no such topic or partition), kNotLeader (surely
// not done; see LeaderOf), kUnavailable (this node is about to lead, surely not done, try again),
// kShuttingDown, kTimeout (fate unknown).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/feature_level.h"
#include "server/cluster/node_status.h"
#include "server/cluster/partition_view.h"
#include "server/controller/cluster_changes.h"
#include "server/partition/log_ends.h"
#include "server/partition/requests.h"

namespace jangada::server {

/// What the disk of this node holds.
struct LogDirView {
  struct Replica {
    TopicPartition where;
    int64_t bytes = 0;  // of its log
  };

  std::string path;  // of the data folder
  int64_t total_bytes = 0;
  int64_t usable_bytes = 0;
  std::vector<Replica> replicas;  // ascending
};

/// The arguments of one Broker::Fetch.
struct PartitionFetch {
  FetchRequest request;
  Callback<Result<FetchResult>> done;
};

/// For each ReadPosition, the ends of its log if the partition is idle, and else nullopt.
using IdleEnds = std::vector<std::optional<LogEnds>>;

/// One wait at many idle partitions. Several shards may call its functions at once.
struct IdleWatch {
  std::vector<ReadPosition> positions;
  int64_t max_wait_us = 0;  // at most a second where a follower serves
  /// Required. Once it is set the watch ends, sooner or later.
  std::shared_ptr<const CancellationToken> abandoned;
  /// The position with this index is no longer watched, and a Fetch tells what has changed there.
  std::function<void(size_t)> on_changed;
  /// A shard has stopped watching its other positions: the time is up, or it was abandoned.
  std::function<void()> on_ended;
};

class GroupBroker;
class MirrorBroker;
class QueueBroker;
class TransactionBroker;

class Broker {
 public:
  virtual ~Broker() = default;

  /// Consumer groups (group_broker.h).
  virtual GroupBroker& groups() = 0;
  /// Transactions (transaction_broker.h).
  virtual TransactionBroker& transactions() = 0;
  /// Queues (queue_broker.h).
  virtual QueueBroker& queues() = 0;
  /// Mirrored topics (mirror_broker.h).
  virtual MirrorBroker& mirrors() = 0;

  // ---- partitions (only the leader answers, but see FetchRequest::follower_may_serve) ----
  virtual void Produce(ProduceRequest request, Callback<Result<ProduceResult>> done) = 0;
  virtual void Fetch(FetchRequest request, Callback<Result<FetchResult>> done) = 0;
  /// Fetch for each, with one hand-over to each shard that owns any of the partitions.
  virtual void FetchAll(std::vector<PartitionFetch> fetches) {
    for (PartitionFetch& fetch : fetches) Fetch(std::move(fetch.request), std::move(fetch.done));
  }
  /// Finds the partitions at which a Fetch would bring nothing, at a fraction of its cost.
  virtual void FindIdle(std::vector<ReadPosition> positions, Callback<IdleEnds> done) = 0;
  virtual void WatchIdle(IdleWatch watch) = 0;
  /// Linearizable: confirmed with a quorum. `timestamp_ms` or one of the constants above.
  virtual void ListOffset(TopicPartition where, int64_t timestamp_ms,
                          Callback<Result<ListedOffset>> done) = 0;
  virtual void DescribePartition(TopicPartition where, Callback<Result<PartitionView>> done) = 0;
  /// Records below `offset` go (Kafka's DeleteRecords); answers the new log start offset.
  virtual void DeleteRecords(TopicPartition where, int64_t offset,
                             Callback<Result<int64_t>> done) = 0;
  /// The same for a program that deletes what its transactions have read, as Kafka Streams does.
  /// Where transactions have written, it first waits up to `wait_us` until the backup holds all
  /// earlier commits whole. A restore could else abort one whose input is gone.
  virtual void DeleteConsumedRecords(TopicPartition where, int64_t offset, int64_t wait_us,
                                     Callback<Result<int64_t>> done) {
    DeleteRecords(std::move(where), offset, std::move(done));
  }
  /// Has all replicas clean what may be cleaned now; answers the clean point. kFailedPrecondition:
  /// the topic is not compacted.
  virtual void Compact(TopicPartition where, Callback<Result<int64_t>> done) = 0;
  virtual void TransferLeadership(TopicPartition where, NodeId to, Callback<Status> done) = 0;

  /// Where term `epoch` ends, or the last one before it that wrote records. One that is older than
  /// all known is answered with itself and the log start offset.
  virtual void FindEpochEnd(TopicPartition where, int32_t epoch,
                            Callback<Result<EpochEnd>> done) = 0;

  // ---- partitions, asked of any node: one hop to the leader where that is another. Also
  // kUnavailable: nobody leads it, or its leader cannot be reached ----
  /// `where` is an InspectedName. The view may lack `holding` and `compaction`.
  virtual void InspectPartition(TopicPartition where, Callback<Result<PartitionView>> done) = 0;
  /// The same of the controller's log, with indexes in the place of offsets.
  virtual void InspectController(Callback<Result<PartitionView>> done) = 0;
  /// The leader hands over to `to`; answered when that has begun.
  virtual void HandOver(TopicPartition where, NodeId to, Callback<Status> done) = 0;

  /// At once, or when what this node knows of leaders is not about to change: handover_wait.h.
  virtual void AwaitHandovers(Callback<> done) = 0;

  // ---- soft state of this node; immediate ----
  virtual ClusterMetadataPtr metadata() const = 0;
  virtual NodeId self() const = 0;
  /// The cluster is empty and its bucket holds a backup. Clients that outlived the former cluster
  /// must not have their topics created then, for that would rule out the restore.
  virtual bool AwaitsRestore() const { return false; }
  /// The same, or the cluster is empty and has not been able to list its bucket yet.
  virtual bool MayAwaitRestore() const { return AwaitsRestore(); }
  /// Where this node believes the leader to be.
  virtual std::optional<KnownLeader> KnownLeaderOf(const TopicPartition& where) const = 0;
  std::optional<NodeId> LeaderOf(const TopicPartition& where) const {
    const std::optional<KnownLeader> known = KnownLeaderOf(where);
    return known ? std::optional(known->node) : std::nullopt;
  }
  /// KnownLeaderOf, or during a change of leaders the last one, with its own epoch. Only for
  /// Kafka's clients: all of them retry at a former leader, but some fail a write when they are
  /// told of none.
  virtual std::optional<KnownLeader> RecentLeaderOf(const TopicPartition& where) const {
    return KnownLeaderOf(where);
  }
  virtual std::optional<NodeId> ControllerLeader() const = 0;
  /// The same if this node hears of it. One that is cut off from the others remembers the leader,
  /// and much else that may be old.
  std::optional<NodeId> LiveController() const {
    const std::optional<NodeId> leader = ControllerLeader();
    return !leader || *leader == self() || IsLive(*leader) ? leader : std::nullopt;
  }
  /// Whether a topic that the metadata lacks does not exist. Else this node may not have heard of
  /// it.
  bool KnowsAllTopics() const {
    if (!LiveController()) return false;
    return CheckNotCutOff().ok() || Nodes()[self()].condition.disk_stalled_ms == 0;
  }
  /// As this node's copy of the controller's log has them.
  virtual std::vector<NodeId> ControllerVoters() const { return {}; }
  /// kUnavailable with ErrorReason::kCutOff while this node is cut off (cut_off_watch.h). It still
  /// serves what it can, but must neither keep a client waiting nor have it try here again.
  virtual Status CheckNotCutOff() const { return {}; }
  bool IsLive(NodeId node) const { return std::ranges::count(LiveNodes(), node) > 0; }
  /// Nodes heard from recently, this one included.
  virtual std::vector<NodeId> LiveNodes() const = 0;
  /// What the nodes told of themselves, this one included; a node that was never heard from is
  /// missing. About a second old.
  virtual std::map<NodeId, NodeView> Nodes() const = 0;
  virtual UpgradeView Upgrade() const = 0;
  /// Milliseconds since 1970, for records that come without a time: by this node's clock, unless
  /// most nodes say that it is wrong.
  virtual int64_t DateMs() const = 0;
  /// As the store knows it: a look-up for each partition of the cluster, no read.
  virtual LogDirView LogDir() const = 0;

  // ---- cluster; any node forwards to the controller's leader. Errors: kUnavailable (no leader;
  // surely not done), kTimeout, and the call's own ----
  virtual void CreateTopic(server::CreateTopic request, Callback<Result<Uuid>> done) = 0;
  virtual void DeleteTopic(std::string name, Callback<Status> done) = 0;
  virtual void CreatePartitions(NewPartitions request, Callback<Status> done) = 0;
  /// nullopt value: back to the default. An unknown key or bad value changes nothing.
  virtual void AlterTopicConfigs(std::string topic,
                                 std::map<std::string, std::optional<std::string>> changes,
                                 Callback<Status> done) = 0;
  /// For a topic that AwaitsCompaction; done already if it compacts. Else kFailedPrecondition.
  virtual void StartCompaction(std::string topic, Callback<Status> done) = 0;
  virtual void InitProducer(Callback<Result<ProducerIdentity>> done) = 0;
  /// Moves one partition by joint consensus; progress through DescribePartition.
  virtual void MovePartition(TopicPartition where, std::vector<NodeId> replicas,
                             Callback<Status> done) = 0;
  /// Admits a node (a new id, or an id whose disk was lost and which was removed before).
  virtual void AddNode(NodeId node, Callback<Status> done) = 0;
  /// Moves its replicas away where other nodes have room, and out of the groups where not.
  virtual void RemoveNode(NodeId node, Callback<Status> done) = 0;
  /// The cluster uses from now on all that its programs know; answers its feature level.
  /// kFailedPrecondition: a node is in the way, and the sentence names it.
  virtual void FinalizeUpgrade(Callback<Result<uint32_t>> done) = 0;
};

}  // namespace jangada::server
