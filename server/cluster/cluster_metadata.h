// ClusterMetadata: what the controller group has decided, as one immutable value. Built from the
// controller's log by ControllerMachine on every node; readers hold a shared_ptr and never see a
// half-made change. Versions share their topics, so a copy does not grow with the cluster's size.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/persistent_map.h"
#include "base/uuid.h"
#include "server/cluster/feature_level.h"
#include "server/cluster/mirror_state.h"

namespace jangada::server {

namespace quotas {
struct QuotaSet;
}
namespace security {
struct SecurityState;
}
struct BackupState;
struct QueueSet;

struct Endpoint {
  std::string host;  // without the brackets of an IPv6 address
  uint16_t port = 0;
  std::string ToString() const {
    const bool ipv6 = host.find(':') != std::string::npos && !host.starts_with('[');
    return (ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
  }
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

/// A line of `cluster.seed_nodes`: one of the nodes that bootstrap the cluster, and where the
/// others reach it.
struct SeedNode {
  NodeId node;
  Endpoint peer;
  static void Fields(auto& m, auto& v) { v(m.node), v(m.peer); }
  friend bool operator==(const SeedNode&, const SeedNode&) = default;
};

struct NodeInfo {
  NodeId id;
  Uuid disk_id;  // zero: added by the operator, has not registered yet
  /// The operator removes it: no new replicas; it goes for good when no group has it as a member.
  bool removing = false;
  /// The groups below were made before this disk was the node's: it is no seed node of theirs, even
  /// where the node was one.
  GroupId first_group;
  std::string rack;  // empty: none
  Endpoint peer;     // 6092: the other nodes
  Endpoint grpc;     // 7092: clients
  Endpoint kafka;    // 9092
  Endpoint http;     // 8092
  /// The advertised addresses of its Kafka listeners besides `kafka`, by name.
  std::map<std::string, Endpoint> kafka_listeners = {};
  /// It is new, and still takes over replicas from stand-ins (server/controller/newcomers.h).
  bool replacing = false;
  friend bool operator==(const NodeInfo&, const NodeInfo&) = default;
};

struct PartitionInfo {
  int32_t partition = 0;
  GroupId group;
  /// Desired; [0] is the preferred leader. Who votes is the group's own committed membership.
  std::vector<NodeId> replicas;
  /// The voters that the group was created with: only they bootstrap it, each when it first hears
  /// of it, unless its disk is a newer one (NodeInfo::first_group).
  std::vector<NodeId> first_voters;
  uint64_t revision = 0;  // kFirstRevision at creation; grows with each change of `replicas`
  /// Taken out of `replicas`, but perhaps still a member of the group, until its leader reports
  /// that its committed membership excludes them. As long as a node is here or in `replicas` it is
  /// not forgotten, so its disk is the one that may have voted.
  std::vector<NodeId> leaving;
  /// How many replicas it is to have, if it was given another number by hand than its topic has;
  /// else 0. There may be fewer for want of nodes.
  int32_t replication_factor = 0;
  /// Those of `replicas` that took the place of a removed node.
  std::vector<NodeId> stand_ins = {};
  friend bool operator==(const PartitionInfo&, const PartitionInfo&) = default;
};

/// Of a partition whose replicas were never changed.
inline constexpr uint64_t kFirstRevision = 1;

/// What the partitions of a topic are.
enum class TopicKind : uint8_t {
  kRecords = 0,       // logs that clients write and read
  kGroups = 1,        // shards of the consumer groups: the cluster's own
  kTransactions = 2,  // shards of the transactional ids: likewise
};

/// The one topic of kind kGroups. Clients can't make it: the cluster does, at the first use.
inline constexpr const char* kGroupsTopic = "__consumer_offsets";
/// The same of kind kTransactions.
inline constexpr const char* kTransactionsTopic = "__transaction_state";

inline bool IsInternalTopic(std::string_view name) {
  return name == kGroupsTopic || name == kTransactionsTopic;
}

struct TopicInfo {
  std::string name;
  Uuid id;
  TopicKind kind = TopicKind::kRecords;
  int32_t replication_factor = 1;         // of new partitions, and of those that say nothing else
  std::vector<PartitionInfo> partitions;  // index = partition number
  std::map<std::string, std::string> configs;  // only what was set; defaults: topic_config.h
  /// When it went into the trash, in milliseconds since 1970; nullopt: it is not deleted.
  std::optional<int64_t> deleted_at_ms = {};
  /// Its policy includes `compact`, and somebody chose that while the cluster knew compaction.
  bool compacts = false;
  MirrorState mirror = {};
  /// Nobody chose its replication factor, which is below three for want of nodes. It is raised once
  /// there are three (server/controller/default_replicas.h).
  bool awaits_third_node = false;
  friend bool operator==(const TopicInfo&, const TopicInfo&) = default;
};

/// Its policy includes `compact` since before the cluster knew compaction, so no record is removed
/// for that until an operator starts it.
bool AwaitsCompaction(const TopicInfo& topic);

/// How many replicas a partition is to have.
inline int32_t ReplicationFactorOf(const TopicInfo& topic, const PartitionInfo& partition) {
  return partition.replication_factor > 0 ? partition.replication_factor : topic.replication_factor;
}

/// One of the nodes that made the cluster, and the disk that it did so with.
struct SeedDisk {
  NodeId node;
  Endpoint peer;
  Uuid disk_id;
  static void Fields(auto& m, auto& v) { v(m.node), v(m.peer), v(m.disk_id); }
  friend bool operator==(const SeedDisk&, const SeedDisk&) = default;
};

/// More than anybody deletes while one creation is being repeated.
inline constexpr size_t kMaxDeletedTopics = 1'024;
/// More than a cluster loses while anybody keeps the oldest of them.
inline constexpr size_t kMaxLostDisks = 1'024;

/// Consecutive partitions of one topic whose groups have consecutive ids.
struct GroupRange {
  std::shared_ptr<const TopicInfo> topic;
  size_t first_partition = 0;
  GroupId first;
  GroupId last;
};

/// Numbers of partitions, kept up to date so that nobody has to count them.
struct PartitionTotals {
  size_t live = 0;
  size_t in_trash = 0;
  size_t short_of_replicas = 0;  // fewer than ReplicationFactorOf, live or in the trash
  PersistentMap<std::vector<NodeId>, int> by_replicas;  // the live ones
};

/// `topics` and `trash` are changed through PutTopic and EraseTopic, which maintain `group_ranges`
/// and `partitions`.
struct ClusterMetadata {
  Uuid cluster_id;
  uint64_t version = 0;  // index of the last controller entry applied
  /// What the nodes may use of what their programs know; never falls.
  uint32_t feature_level = kFirstFeatureLevel;
  /// Since when every leader corrects the max timestamp in the header of a batch: the date of the
  /// first SetFeatureLevel that has one. 0 before that, 1 if the cluster had no topic by then.
  int64_t headers_true_from_ms = 0;
  std::vector<SeedDisk> seed_nodes;  // as they were: never changes
  std::map<NodeId, NodeInfo> nodes;
  PersistentMap<std::string, std::shared_ptr<const TopicInfo>> topics;
  PersistentMap<GroupId, GroupRange> group_ranges;  // of `topics` and `trash`, by their last group
  PartitionTotals partitions;
  /// The ids of the topics deleted last, newest last, kMaxDeletedTopics at most: a creation that a
  /// node repeats, for it does not know whether it was done, brings none of them back.
  std::vector<Uuid> deleted_topics;
  /// The disks that empty ones have replaced (server/controller/admission.h), newest last. None of
  /// them is ever a member again.
  std::vector<Uuid> lost_disks;
  uint64_t next_group = 1;
  int64_t next_producer_id = 1;  // a serial number: server/controller/producer_ids.h
  /// The cluster was restored from a backup, and got `cluster_id` then.
  bool restored = false;
  /// Options that `jangada config set` gave to all nodes (server/config/dynamic_config.h).
  std::map<std::string, std::string> cluster_configs;
  /// Users and ACLs; nullptr until the first is created. It holds secrets.
  std::shared_ptr<const security::SecurityState> security;
  /// nullptr while there is no quota.
  std::shared_ptr<const quotas::QuotaSet> quotas;
  /// nullptr while there is no queue.
  std::shared_ptr<const QueueSet> queues;
  /// nullptr until the cluster begins a backup, or is restored from one.
  std::shared_ptr<const BackupState> backup;
  /// Deleted topics that can still be undeleted, by id (server/controller/trash.h). Their replicas
  /// keep running, but they are not in `topics`, so clients do not see them.
  PersistentMap<Uuid, std::shared_ptr<const TopicInfo>> trash;

  /// Adds the topic, or replaces the one of its name; if it is deleted, the one of its id in the
  /// trash.
  void PutTopic(std::shared_ptr<const TopicInfo> topic);
  /// REQUIRES: it is in `topics` or in `trash`.
  void EraseTopic(std::shared_ptr<const TopicInfo> topic);

  std::shared_ptr<const TopicInfo> FindTopic(const std::string& name) const {
    auto it = topics.find(name);
    return it == topics.end() ? nullptr : it->second;
  }
  bool WasDeleted(const Uuid& topic) const {
    return std::find(deleted_topics.begin(), deleted_topics.end(), topic) != deleted_topics.end();
  }
  bool IsLost(const Uuid& disk) const {
    return std::ranges::find(lost_disks, disk) != lost_disks.end();
  }
  const NodeInfo* FindNode(NodeId node) const {
    auto it = nodes.find(node);
    return it == nodes.end() ? nullptr : &it->second;
  }
  /// The topic of a group, also one in the trash; nullptr if there is none.
  std::shared_ptr<const TopicInfo> FindTopicOfGroup(GroupId group) const {
    const GroupRange* range = FindRange(group);
    return range == nullptr ? nullptr : range->topic;
  }
  /// The partition of a group, also one in the trash, valid as long as this metadata; nullptr if
  /// there is none.
  const PartitionInfo* FindGroup(GroupId group) const {
    const GroupRange* range = FindRange(group);
    if (range == nullptr) return nullptr;
    return &range->topic->partitions[range->first_partition + group.value() - range->first.value()];
  }
  /// Every topic that has replicas: `topics`, then `trash`.
  std::vector<std::shared_ptr<const TopicInfo>> StoredTopics() const;
  /// The groups of those topics, in ascending order.
  std::vector<GroupId> StoredGroups() const;
  /// False if two partitions claim one group, as only a damaged checkpoint can say.
  bool HasDistinctGroups() const;

 private:
  const GroupRange* FindRange(GroupId group) const {
    const auto it = group_ranges.lower_bound(group);
    return it == group_ranges.end() || group < it->second.first ? nullptr : &it->second;
  }
};

/// The nodes that are not being removed, whether they are up or not.
inline int32_t CountStayingNodes(const ClusterMetadata& metadata) {
  return static_cast<int32_t>(std::ranges::count_if(
      metadata.nodes, [](const auto& node) { return !node.second.removing; }));
}

using ClusterMetadataPtr = std::shared_ptr<const ClusterMetadata>;

}  // namespace jangada::server
