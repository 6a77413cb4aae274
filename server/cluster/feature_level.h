// Feature levels: what a cluster uses of what its programs know. A level is a set of things that
// older programs do not know: kinds and fields of records in replicated logs, a version of the peer
// protocol, a format of the store. The cluster has one level (ClusterMetadata::feature_level); it
// rises when every node knows the next one and an operator, or a day without trouble, says so.
// Until then nothing of the next level is written or sent, and every node can go back to the older
// program.
//
// Who adds such a thing names its level here, in one of the two tables, and nowhere else. Tests
// hold all records to the tables. Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace jangada::server {

/// What may be used between nodes and on their disks in a cluster of a level.
struct FeatureLevel {
  uint32_t peer_protocol = 1;  // PeerIdentity::protocol_version
  uint32_t store_format = 1;   // of the log store
};

/// [0] is level 1. A new level is a new line.
inline constexpr auto kFeatureLevels = std::to_array<FeatureLevel>({
    {.peer_protocol = 1, .store_format = 1},  // 1: the first release
    {.peer_protocol = 1, .store_format = 1},  // 2: clusters have a feature level
    {.peer_protocol = 1, .store_format = 1},  // 3: the trash, options of the whole cluster
    {.peer_protocol = 1, .store_format = 1},  // 4: users, ACLs, several Kafka listeners
    {.peer_protocol = 1, .store_format = 2},  // 5: each record is written once
    {.peer_protocol = 1, .store_format = 2},  // 6: a replication factor is set without a move
    {.peer_protocol = 1, .store_format = 3},  // 7: entries replaced in place; ACL ranges; stand-ins
    {.peer_protocol = 1, .store_format = 4},  // 8: transactions
    {.peer_protocol = 1, .store_format = 5},  // 9: compaction
    {.peer_protocol = 1, .store_format = 5},  // 10: groups that the server assigns; quotas
    {.peer_protocol = 1, .store_format = 5},  // 11: restores and recoveries fence producers
    {.peer_protocol = 1, .store_format = 5},  // 12: queues; identity providers
    {.peer_protocol = 1, .store_format = 5},  // 13: backup and tiering in a bucket
    {.peer_protocol = 1, .store_format = 5},  // 14: whole transactions in a restore; kept locks
    {.peer_protocol = 1, .store_format = 5},  // 15: mirrors
    {.peer_protocol = 1, .store_format = 5},  // 16: a mirror keeps what its source has lost
    {.peer_protocol = 1, .store_format = 5},  // 17: a mirror remembers that it has diverged
    {.peer_protocol = 1, .store_format = 5},  // 18: topics grow to three replicas
});

inline constexpr uint32_t kFirstFeatureLevel = 1;
inline constexpr uint32_t kTrashFeatureLevel = 3;
inline constexpr uint32_t kClusterConfigFeatureLevel = 3;
inline constexpr uint32_t kSecurityFeatureLevel = 4;
/// Stored batches may be blanked, or given up by a command of their partition. The calls
/// "replica.entries" and "replica.check" change nothing that an older program reads, so they do not
/// wait for the cluster: they are sent to each node whose program knows the level (PeerLevels).
inline constexpr uint32_t kRepairFeatureLevel = 7;
/// The host of an ACL may be a range of addresses.
inline constexpr uint32_t kAclRangeFeatureLevel = 7;
/// The metadata records which replicas stand in for a removed node, and which node replaces it.
inline constexpr uint32_t kStandInFeatureLevel = 7;
/// The topic of transactions, and with it their commands, markers and checkpoints in other logs.
inline constexpr uint32_t kTransactionsFeatureLevel = 8;
/// Topics that are compacted, and with them their commands, checkpoints and cleaned entries.
inline constexpr uint32_t kCompactionFeatureLevel = 9;
/// The records and checkpoints of groups whose partitions the server assigns (KIP-848).
inline constexpr uint32_t kConsumerProtocolFeatureLevel = 10;
/// The metadata holds quotas.
inline constexpr uint32_t kQuotaFeatureLevel = 10;
/// The metadata lists the disks that were replaced without an operator.
inline constexpr uint32_t kLostDiskFeatureLevel = 10;
/// Followers serve readers. Nothing is stored for it, so a reader is sent to each node whose
/// program knows the level, whatever the cluster's is.
inline constexpr uint32_t kFollowerReadsFeatureLevel = 10;
/// Topics may have the settings and values of Kafka 4 that earlier programs refuse.
inline constexpr uint32_t kKafka4SettingsFeatureLevel = 10;
/// The controller records a restore, and a coordinator of transactions fences its producers after a
/// restore or a recovery. Older programs refuse a restored folder, so its cluster rises at once.
inline constexpr uint32_t kRestoreFeatureLevel = 11;
/// The coordinator of transactions sets aside the markers that wait for deleted topics.
inline constexpr uint32_t kDeferredMarkersFeatureLevel = 11;
/// The record of a classic group names the ids of the topics that it was assigned.
inline constexpr uint32_t kAssignedTopicsFeatureLevel = 11;
/// A trim says where the committed records end that it deletes.
inline constexpr uint32_t kDeletedRecordsEndFeatureLevel = 11;
/// Placeholders may stand for lost commands, so a transaction may lack its beginning.
inline constexpr uint32_t kPlaceholdersFeatureLevel = 11;
/// A request for a topic may leave the number of replicas to the controller's leader.
inline constexpr uint32_t kDefaultReplicasFeatureLevel = 11;
/// Every leader corrects the max timestamp in the header of a batch.
inline constexpr uint32_t kTrueHeadersFeatureLevel = 11;
/// Groups and transactional ids name the user whose share they take.
inline constexpr uint32_t kOwnersFeatureLevel = 11;
/// Nodes answer "node.echo". It is sent to each node whose program knows the level.
inline constexpr uint32_t kEchoFeatureLevel = 11;
/// Queues: the controller's records of them, their commands and checkpoints in partitions, and the
/// calls "queue.*".
inline constexpr uint32_t kQueueFeatureLevel = 12;
/// Nodes accept the tokens of identity providers. Nothing is stored for it.
inline constexpr uint32_t kProvidersFeatureLevel = 12;
/// The bucket: the controller's records of the backup, the commands and checkpoints of partitions
/// that name chunks, the topic settings of tiering, and the call "backup.report".
inline constexpr uint32_t kBucketFeatureLevel = 13;
/// Commits have stamps: their commands, markers and checkpoints, tails of format 2, and the calls
/// "transaction.end_stamped", "backup.commits" and "backup.watermark".
inline constexpr uint32_t kStampsFeatureLevel = 14;
/// A partition may upload a part of its chunks again, and nodes answer "backup.repair".
inline constexpr uint32_t kBucketRepairFeatureLevel = 14;
/// A node's status says whether it has a bucket. Nothing is stored for it.
inline constexpr uint32_t kBucketStatusFeatureLevel = 14;
/// A queue's commands have locks and reasons, a tail may have a patch of its state, and the
/// controller records who named its topic of dead letters.
inline constexpr uint32_t kLockHandoverFeatureLevel = 14;
inline constexpr uint32_t kDeadReasonsFeatureLevel = 14;
inline constexpr uint32_t kQueuePatchFeatureLevel = 14;
inline constexpr uint32_t kLetterWriterFeatureLevel = 14;
/// Mirrors: the controller's records of them, their commands and checkpoints in partitions, and the
/// mark of imported batches.
inline constexpr uint32_t kMirrorFeatureLevel = 15;
/// A mirror's commands and checkpoints say which records it keeps though its source lacks them.
inline constexpr uint32_t kKeptRecordsFeatureLevel = 16;
/// Programs that know this level return no leadership to a node that reports a bad link.
inline constexpr uint32_t kBadLinkFeatureLevel = 16;
/// Nodes batch their heartbeats though their numbers of shards differ. Nothing is stored for it.
inline constexpr uint32_t kHeartbeatLanesFeatureLevel = 16;
/// A mirror's commands and checkpoints say where its source has diverged.
inline constexpr uint32_t kDivergenceFeatureLevel = 17;
/// The metadata records which topics get three replicas once there are three nodes.
inline constexpr uint32_t kGrowingReplicasFeatureLevel = 18;
/// The newest that this program knows.
inline constexpr uint32_t kNewestFeatureLevel = kFeatureLevels.size();

/// REQUIRES: `level` is at least 1 and at most kNewestFeatureLevel.
constexpr const FeatureLevel& FeaturesOf(uint32_t level) { return kFeatureLevels.at(level - 1); }

/// A field of a record, or one value of it, that came after the first release.
struct NewField {
  std::string_view field;  // its full name in proto/jangada/v1/controller_records.proto
  uint32_t value = 0;      // 0: whatever it is set to; else only this value
  uint32_t level = 0;      // a cluster below it never writes the field
};

/// The records of the controller. A new kind is a field of Command.
inline constexpr auto kNewFields = std::to_array<NewField>({
    {.field = "jangada.v1.controller.Command.set_feature_level", .level = 2},
    {.field = "jangada.v1.controller.Command.trash_topic", .level = 3},
    {.field = "jangada.v1.controller.Command.undelete_topic", .level = 3},
    {.field = "jangada.v1.controller.Command.purge_topics", .level = 3},
    {.field = "jangada.v1.controller.Command.alter_cluster_configs", .level = 3},
    {.field = "jangada.v1.controller.RemoveNode.purge", .level = 3},
    {.field = "jangada.v1.controller.Image.trash", .level = 3},
    {.field = "jangada.v1.controller.NodeInfo.kafka_listeners", .level = 4},
    {.field = "jangada.v1.controller.Command.alter_user", .level = 4},
    {.field = "jangada.v1.controller.Command.alter_acls", .level = 4},
    {.field = "jangada.v1.controller.Image.security", .level = 4},
    {.field = "jangada.v1.controller.ReplicaChange.sets_factor", .level = 6},
    {.field = "jangada.v1.controller.ReplicaChange.stand_in", .level = 7},
    {.field = "jangada.v1.controller.Partition.stand_ins", .level = 7},
    {.field = "jangada.v1.controller.NodeInfo.replacing", .level = 7},
    {.field = "jangada.v1.controller.Acl.set_as_range", .level = 7},
    {.field = "jangada.v1.controller.CreateTopic.kind", .value = 2, .level = 8},
    {.field = "jangada.v1.controller.Topic.kind", .value = 2, .level = 8},
    {.field = "jangada.v1.controller.Command.start_compaction", .level = 9},
    {.field = "jangada.v1.controller.Topic.compacts", .level = 9},
    {.field = "jangada.v1.controller.Command.alter_quotas", .level = 10},
    {.field = "jangada.v1.controller.Image.quotas", .level = 10},
    {.field = "jangada.v1.controller.RemoveNode.lost_disk", .level = 10},
    {.field = "jangada.v1.controller.Image.lost_disks", .level = 10},
    {.field = "jangada.v1.controller.Command.restore_cluster", .level = 11},
    {.field = "jangada.v1.controller.Image.restored", .level = 11},
    {.field = "jangada.v1.controller.SetFeatureLevel.date_ms", .level = 11},
    {.field = "jangada.v1.controller.Image.headers_true_from_ms", .level = 11},
    {.field = "jangada.v1.controller.Command.alter_queue", .level = 12},
    {.field = "jangada.v1.controller.Image.queues", .level = 12},
    {.field = "jangada.v1.controller.Command.change_backup", .level = 13},
    {.field = "jangada.v1.controller.Image.backup", .level = 13},
    {.field = "jangada.v1.controller.Backup.Restore.last_tails", .level = 14},
    {.field = "jangada.v1.controller.AlterQueue.requester", .level = 14},
    {.field = "jangada.v1.controller.Queue.letter_writer", .level = 14},
    {.field = "jangada.v1.controller.Command.set_mirror", .level = 15},
    {.field = "jangada.v1.controller.CreateTopic.mirror", .level = 15},
    {.field = "jangada.v1.controller.Topic.mirror", .level = 15},
    {.field = "jangada.v1.controller.CreateTopic.awaits_third_node", .level = 18},
    {.field = "jangada.v1.controller.Topic.awaits_third_node", .level = 18},
});

/// The level of a field that is set to `value` (0 where it is no number).
constexpr uint32_t LevelOfField(std::string_view field, uint64_t value) {
  for (const NewField& known : kNewFields) {
    if (known.field == field && (known.value == 0 || known.value == value)) return known.level;
  }
  return kFirstFeatureLevel;
}

/// What the cluster uses of what its programs know, and whether it could use more.
struct UpgradeView {
  uint32_t feature_level = kFirstFeatureLevel;
  uint32_t next = 0;      // the level that waits to be finalized; 0: none
  std::string hindrance;  // what keeps it from that, for people; empty: nothing
};

}  // namespace jangada::server
