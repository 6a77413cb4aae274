// The controller's records: every change of the cluster, as plain structs, and their bytes in group
// 0's log and checkpoints (proto/jangada/v1/controller_records.proto; formats are versioned and
// never change silently). A record that this version of the program doesn't know is refused with a
// sentence: a node that cannot apply an entry must stop, not guess. Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "server/cluster/backup_state.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/feature_level.h"
#include "server/cluster/queue_set.h"
#include "server/quotas/quota.h"
#include "server/security/acl.h"
#include "server/security/user.h"

namespace jangada::server::record {

/// The first record of group 0. Every later one of its kind is refused.
struct FoundCluster {
  Uuid cluster_id;
  std::vector<SeedDisk> seed_nodes;
  friend bool operator==(const FoundCluster&, const FoundCluster&) = default;
};

/// A node says where it listens. Its disk must be the one that the cluster knows, or the first of a
/// node that was admitted.
struct RegisterNode {
  NodeInfo node;
  friend bool operator==(const RegisterNode&, const RegisterNode&) = default;
};

/// The operator admits a node id; its disk is unknown until it registers.
struct AdmitNode {
  NodeId node;
  friend bool operator==(const AdmitNode&, const AdmitNode&) = default;
};

/// New desired replicas of one partition. Refused if the partition is no longer at `revision`.
struct ReplicaChange {
  GroupId group;
  uint64_t revision = 0;  // that the change was made from
  std::vector<NodeId> replicas;
  /// Nodes that are leaving the partition may be among them: they come back before they have left.
  /// Only then is it set, for programs that do not know it stop at such a record.
  bool may_return = false;
  /// An operator's wish: if it is another number than before, the partition is to keep it.
  bool by_hand = false;
  /// The partition is to keep this number even if it has it already.
  bool sets_factor = false;
  /// The one of `replicas` that takes the place of a removed node; zero: none.
  NodeId stand_in = {};
  friend bool operator==(const ReplicaChange&, const ReplicaChange&) = default;
};

/// The operator removes a node: it gets no new replicas from here on.
struct RemoveNode {
  NodeId node;
  std::vector<Uuid> purge = {};  // topics in the trash that could not release it
  /// Not zero: the node is removed only if this is its disk. That disk is refused from here on, and
  /// the id stays admitted for the one that replaces it.
  Uuid lost_disk = {};
  friend bool operator==(const RemoveNode&, const RemoveNode&) = default;
};

/// The last trace of a removed node: no group has it as a member any more.
struct ForgetNode {
  NodeId node;
  friend bool operator==(const ForgetNode&, const ForgetNode&) = default;
};

struct CreateTopic {
  std::string name;
  Uuid id;  // chosen by the requester: the same id again is the same request again
  TopicKind kind = TopicKind::kRecords;
  int32_t replication_factor = 1;
  std::vector<std::vector<NodeId>> assignment;  // a list of replicas per partition
  std::map<std::string, std::string> configs;
  MirrorState mirror = {};
  bool awaits_third_node = false;  // see TopicInfo
  friend bool operator==(const CreateTopic&, const CreateTopic&) = default;
};

/// Erases a live topic.
struct DeleteTopic {
  std::string name;
  Uuid id;
  friend bool operator==(const DeleteTopic&, const DeleteTopic&) = default;
};

struct AddPartitions {
  std::string topic;
  Uuid topic_id;
  int32_t first = 0;  // the number of partitions that the request was made from
  std::vector<std::vector<NodeId>> assignment;
  friend bool operator==(const AddPartitions&, const AddPartitions&) = default;
};

struct AlterTopicConfigs {
  std::string topic;
  Uuid topic_id;
  std::map<std::string, std::optional<std::string>> changes;  // nullopt: back to the default
  friend bool operator==(const AlterTopicConfigs&, const AlterTopicConfigs&) = default;
};

/// An operator lets a topic that awaits compaction be compacted.
struct StartCompaction {
  std::string topic;
  Uuid topic_id;
  friend bool operator==(const StartCompaction&, const StartCompaction&) = default;
};

/// Each change stands for itself: one whose partition moved on meanwhile is skipped. Answers how
/// many were made; an error if there was none to make.
struct ChangeReplicas {
  std::vector<ReplicaChange> changes;
  friend bool operator==(const ChangeReplicas&, const ChangeReplicas&) = default;
};

/// The group's leader reports: its committed membership is the desired one of `revision`, so that
/// nobody is leaving any more.
struct SettleReplicas {
  GroupId group;
  uint64_t revision = 0;
  friend bool operator==(const SettleReplicas&, const SettleReplicas&) = default;
};

/// Answers the first of `count` new serial numbers for producer ids (producer_ids.h).
struct AllotProducerIds {
  int64_t count = 0;
  friend bool operator==(const AllotProducerIds&, const AllotProducerIds&) = default;
};

/// Every node knows that feature level, and there is no way back to programs that do not. Answers
/// the cluster's level, which never falls.
struct SetFeatureLevel {
  uint32_t level = kFirstFeatureLevel;
  int64_t date_ms = 0;  // see ClusterMetadata::headers_true_from_ms
  friend bool operator==(const SetFeatureLevel&, const SetFeatureLevel&) = default;
};

/// Moves a live topic into the trash, which frees its name.
struct TrashTopic {
  std::string name;
  Uuid id;
  int64_t deleted_at_ms = 0;
  friend bool operator==(const TrashTopic&, const TrashTopic&) = default;
};

/// Makes a topic in the trash live again, under `name`.
struct UndeleteTopic {
  Uuid id;
  std::string name;
  friend bool operator==(const UndeleteTopic&, const UndeleteTopic&) = default;
};

/// Erases those of the topics that are in the trash; an error if none is.
struct PurgeTopics {
  std::vector<Uuid> ids;
  friend bool operator==(const PurgeTopics&, const PurgeTopics&) = default;
};

/// Sets or unsets options of all nodes.
struct AlterClusterConfigs {
  std::map<std::string, std::optional<std::string>> changes;  // nullopt: unset
  friend bool operator==(const AlterClusterConfigs&, const AlterClusterConfigs&) = default;
};

struct AlterUser {
  security::UserChange change;
  std::string token_key;  // taken if the cluster has none
  friend bool operator==(const AlterUser&, const AlterUser&) = default;
};

struct AlterAcls {
  std::vector<security::Acl> add;
  std::vector<security::Acl> remove;
  friend bool operator==(const AlterAcls&, const AlterAcls&) = default;
};

struct AlterQuotas {
  std::vector<quotas::Change> changes;
  friend bool operator==(const AlterQuotas&, const AlterQuotas&) = default;
};

/// The cluster was restored from a backup and has this id from now on. It forgets where its nodes
/// listened, because the original may still run there; each node registers again.
struct RestoreCluster {
  Uuid cluster_id;
  friend bool operator==(const RestoreCluster&, const RestoreCluster&) = default;
};

struct AlterQueue {
  QueueChange change;
  friend bool operator==(const AlterQueue&, const AlterQueue&) = default;
};

struct ChangeBackup {
  BackupChange change;
  friend bool operator==(const ChangeBackup&, const ChangeBackup&) = default;
};

/// Refused if the topic's generation is higher already.
struct SetMirror {
  std::string topic;
  Uuid topic_id;
  MirrorState state;
  friend bool operator==(const SetMirror&, const SetMirror&) = default;
};

using Body =
    std::variant<FoundCluster, RegisterNode, AdmitNode, RemoveNode, ForgetNode, CreateTopic,
                 DeleteTopic, AddPartitions, AlterTopicConfigs, ChangeReplicas, SettleReplicas,
                 AllotProducerIds, SetFeatureLevel, TrashTopic, UndeleteTopic, PurgeTopics,
                 AlterClusterConfigs, AlterUser, AlterAcls, AlterQuotas, StartCompaction,
                 RestoreCluster, AlterQueue, ChangeBackup, SetMirror>;

/// One kCommand entry of group 0.
struct Command {
  /// Names the proposal to its proposer, who waits for the outcome. Nothing replicated depends on
  /// it.
  uint64_t request = 0;
  Body body;
  friend bool operator==(const Command&, const Command&) = default;
};

/// For the log of a cluster of `feature_level`. kFailedPrecondition: an older program that may yet
/// come back could not read it. Only the records that found a cluster or raise its level go
/// beyond that level. No record has a version below the floor.
Result<Bytes> EncodeFor(uint32_t feature_level, const Command& command);
/// The same, whatever the cluster's level.
Bytes EncodeCommand(const Command& command);
/// kUnsupportedVersion for a version, kind or field that this program doesn't know; kDataCorrupt
/// for bytes that no version wrote.
Result<Command> DecodeCommand(std::string_view bytes);

/// The state of group 0 in its checkpoints.
Bytes EncodeMetadata(const ClusterMetadata& metadata);
Result<ClusterMetadata> DecodeMetadata(std::string_view bytes);

}  // namespace jangada::server::record
