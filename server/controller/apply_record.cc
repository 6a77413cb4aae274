#include "server/controller/apply_record.h"

#include <algorithm>
#include <utility>

#include "server/cluster/topic_config.h"
#include "server/controller/backup_changes.h"
#include "server/controller/default_replicas.h"
#include "server/controller/lost_disk.h"
#include "server/controller/nodes.h"
#include "server/controller/queue_changes.h"
#include "server/controller/restored_cluster.h"
#include "server/controller/upgrade.h"
#include "server/security/security_state.h"

namespace jangada::server {
namespace {

Error UnknownTopic(const std::string& name) {
  return {ErrorCode::kUnknownTopic,
          "there is no topic '" + name + "': see `jangada topic list` for those that exist"};
}

Error ChangedMeanwhile(const std::string& what) {
  return {ErrorCode::kFailedPrecondition, what + " changed meanwhile: look again and repeat"};
}

/// The topic of that name and id.
Result<std::shared_ptr<const TopicInfo>> FindTopic(const ClusterMetadata& metadata,
                                                   const std::string& name, const Uuid& id) {
  std::shared_ptr<const TopicInfo> topic = metadata.FindTopic(name);
  if (!topic) return UnknownTopic(name);
  if (topic->id != id) return ChangedMeanwhile("topic '" + name + "'");
  return topic;
}

/// False: it is not there.
bool TakeOutOfTrash(const Uuid& id, ClusterMetadata* metadata) {
  if (!metadata->trash.contains(id)) return false;
  metadata->EraseTopic(metadata->trash.at(id));
  return true;
}

// ---- nodes ----

Result<int64_t> Apply(const record::FoundCluster& command, ClusterMetadata* metadata) {
  if (!metadata->cluster_id.IsZero()) {
    return Error{ErrorCode::kAlreadyExists, "the cluster is already bootstrapped, with the id " +
                                                metadata->cluster_id.ToString()};
  }
  if (command.cluster_id.IsZero() || command.seed_nodes.empty()) {
    return Error{ErrorCode::kInvalidArgument, "a cluster needs an id and at least one seed node"};
  }
  metadata->cluster_id = command.cluster_id;
  metadata->seed_nodes = command.seed_nodes;
  for (const SeedDisk& seed_node : command.seed_nodes) {
    NodeInfo& node = metadata->nodes[seed_node.node];
    node.id = seed_node.node;
    node.disk_id = seed_node.disk_id;
    node.first_group = GroupId(metadata->next_group);
    node.peer = seed_node.peer;
  }
  return 0;
}

Result<int64_t> Apply(const record::RestoreCluster& command, ClusterMetadata* metadata) {
  return ApplyRestore(command, metadata);
}

Result<int64_t> Apply(const record::RegisterNode& command, ClusterMetadata* metadata) {
  const NodeInfo& node = command.node;
  const std::string number = std::to_string(node.id.value());
  TRY(CheckDiskIsNotLost(*metadata, node.id, node.disk_id));
  auto it = metadata->nodes.find(node.id);
  if (it == metadata->nodes.end()) {
    return Error{ErrorCode::kPermissionDenied, Name(node.id) +
                                                   " is not a member of this cluster: run `jangada "
                                                   "node add " +
                                                   number + "`, then start it again"};
  }
  if (!it->second.disk_id.IsZero() && it->second.disk_id != node.disk_id) {
    return Error{ErrorCode::kPermissionDenied,
                 Name(node.id) +
                     " is known with another disk: if its data is lost, run `jangada node remove " +
                     number + "`, then `jangada node add " + number + "`, then start it again"};
  }
  const bool is_new = it->second.disk_id.IsZero();
  const NodeInfo before = std::exchange(it->second, node);
  it->second.removing = before.removing;
  it->second.first_group = is_new ? GroupId(metadata->next_group) : before.first_group;
  if (is_new) GrowReplicas(metadata);
  return 0;
}

Result<int64_t> Apply(const record::AdmitNode& command, ClusterMetadata* metadata) {
  if (command.node.value() < 1) {
    return Error{ErrorCode::kInvalidArgument, "a node id must be 1 or more"};
  }
  auto it = metadata->nodes.find(command.node);
  if (it == metadata->nodes.end()) {
    metadata->nodes[command.node].id = command.node;
    return 0;
  }
  if (it->second.removing) {
    return Error{
        ErrorCode::kFailedPrecondition,
        Name(command.node) +
            " is still being removed: wait until `jangada cluster nodes` no longer lists it"};
  }
  if (it->second.disk_id.IsZero()) return 0;  // admitted before, not yet registered
  return Error{ErrorCode::kAlreadyExists, Name(command.node) +
                                              " is already a member: remove it first if its disk "
                                              "was lost"};
}

Result<int64_t> Apply(const record::RemoveNode& command, ClusterMetadata* metadata) {
  auto it = metadata->nodes.find(command.node);
  if (it == metadata->nodes.end()) {
    return Error{ErrorCode::kNotFound,
                 "there is no " + Name(command.node) + ": see `jangada cluster nodes`"};
  }
  const bool replaces = !command.lost_disk.IsZero();
  if (replaces && (it->second.disk_id != command.lost_disk || it->second.removing)) {
    return ChangedMeanwhile(Name(command.node));
  }
  if (it->second.disk_id.IsZero()) {  // it never registered, so nothing can be on it
    metadata->nodes.erase(it);
    return 0;
  }
  const auto stays = [&](const auto& other) {
    return other.first != command.node && !other.second.removing && !other.second.disk_id.IsZero();
  };
  if (std::none_of(metadata->nodes.begin(), metadata->nodes.end(), stays)) {
    return Error{ErrorCode::kFailedPrecondition,
                 Name(command.node) + " is the last node of the cluster and cannot be removed"};
  }
  it->second.removing = true;
  if (replaces) {
    std::vector<Uuid>& lost = metadata->lost_disks;
    if (lost.size() == kMaxLostDisks) lost.erase(lost.begin());
    lost.push_back(command.lost_disk);
  }
  for (const Uuid& id : command.purge) TakeOutOfTrash(id, metadata);
  return 0;
}

Result<int64_t> Apply(const record::ForgetNode& command, ClusterMetadata* metadata) {
  auto it = metadata->nodes.find(command.node);
  if (it == metadata->nodes.end()) return 0;
  if (!it->second.removing) {
    return Error{ErrorCode::kFailedPrecondition, Name(command.node) + " is not being removed"};
  }
  for (const auto& topic : metadata->StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      if (!Contains(partition.replicas, command.node) &&
          !Contains(partition.leaving, command.node)) {
        continue;
      }
      return Error{ErrorCode::kFailedPrecondition, Name(command.node) + " still holds partition " +
                                                       topic->name + "/" +
                                                       std::to_string(partition.partition)};
    }
  }
  const bool is_replaced = metadata->IsLost(it->second.disk_id);
  metadata->nodes.erase(it);
  return is_replaced ? Apply(record::AdmitNode{command.node}, metadata) : 0;
}

// ---- topics ----

void AppendPartitions(const std::vector<std::vector<NodeId>>& assignment, TopicInfo* topic,
                      ClusterMetadata* metadata) {
  for (const std::vector<NodeId>& replicas : assignment) {
    PartitionInfo partition;
    partition.partition = static_cast<int32_t>(topic->partitions.size());
    partition.group = GroupId(metadata->next_group++);
    partition.replicas = replicas;
    partition.first_voters = replicas;
    partition.revision = kFirstRevision;
    topic->partitions.push_back(std::move(partition));
  }
}

Status CheckNewPartitions(const ClusterMetadata& metadata, size_t present,
                          const std::vector<std::vector<NodeId>>& assignment) {
  if (assignment.empty()) {
    return Error{ErrorCode::kInvalidArgument, "the number of new partitions must be 1 or more"};
  }
  if (present + assignment.size() > kMaxPartitionsPerTopic) {
    return Error{
        ErrorCode::kInvalidArgument,
        "a topic can have at most " + std::to_string(kMaxPartitionsPerTopic) + " partitions"};
  }
  for (const std::vector<NodeId>& replicas : assignment) TRY(CheckReplicas(metadata, replicas));
  return {};
}

/// Whether a topic compacts that gets its policy now. Below the level `compact` promised to keep
/// every record.
bool WouldCompact(const TopicInfo& topic, const ClusterMetadata& metadata) {
  return metadata.feature_level >= kCompactionFeatureLevel && topic.kind == TopicKind::kRecords &&
         CleanupPolicyOf(topic.configs).compacts;
}

Result<int64_t> Apply(const record::CreateTopic& command, ClusterMetadata* metadata) {
  TRY(CheckTopicName(command.name));
  if (metadata->WasDeleted(command.id))
    return 0;  // the same request again, and somebody came between
  if (const auto topic = metadata->FindTopic(command.name)) {
    if (topic->id == command.id) return 0;  // the same request again
    return Error{ErrorCode::kAlreadyExists,
                 "topic '" + command.name +
                     "' already exists; choose another name, or use the one that is there"};
  }
  TRY(CheckNewPartitions(*metadata, 0, command.assignment));
  auto topic = std::make_shared<TopicInfo>();
  topic->name = command.name;
  topic->id = command.id;
  topic->kind = command.kind;
  topic->replication_factor = command.replication_factor;
  topic->configs = command.configs;
  topic->mirror = command.mirror;
  topic->compacts = WouldCompact(*topic, *metadata);
  topic->awaits_third_node = command.awaits_third_node;
  GrowReplicas(*metadata, topic.get());  // the node may have come since the record was planned
  AppendPartitions(command.assignment, topic.get(), metadata);
  metadata->PutTopic(std::move(topic));
  return 0;
}

Result<int64_t> Apply(const record::DeleteTopic& command, ClusterMetadata* metadata) {
  TRY_ASSIGN(const std::shared_ptr<const TopicInfo> topic,
             FindTopic(*metadata, command.name, command.id));
  metadata->EraseTopic(topic);
  if (metadata->WasDeleted(command.id)) return 0;  // and undeleted since
  std::vector<Uuid>& deleted = metadata->deleted_topics;
  if (deleted.size() == kMaxDeletedTopics) deleted.erase(deleted.begin());
  deleted.push_back(command.id);
  return 0;
}

Result<int64_t> Apply(const record::AddPartitions& command, ClusterMetadata* metadata) {
  TRY_ASSIGN(const std::shared_ptr<const TopicInfo> topic,
             FindTopic(*metadata, command.topic, command.topic_id));
  if (topic->partitions.size() != static_cast<size_t>(command.first)) {
    return ChangedMeanwhile("the number of partitions of topic '" + command.topic + "'");
  }
  TRY(CheckNewPartitions(*metadata, topic->partitions.size(), command.assignment));
  auto grown = std::make_shared<TopicInfo>(*topic);
  AppendPartitions(command.assignment, grown.get(), metadata);
  metadata->PutTopic(std::move(grown));
  return 0;
}

void ApplyChanges(const std::map<std::string, std::optional<std::string>>& changes,
                  std::map<std::string, std::string>* configs) {
  for (const auto& [key, value] : changes) {
    if (value) {
      (*configs)[key] = *value;
    } else {
      configs->erase(key);
    }
  }
}

Result<int64_t> Apply(const record::AlterTopicConfigs& command, ClusterMetadata* metadata) {
  TRY_ASSIGN(const std::shared_ptr<const TopicInfo> topic,
             FindTopic(*metadata, command.topic, command.topic_id));
  auto altered = std::make_shared<TopicInfo>(*topic);
  ApplyChanges(command.changes, &altered->configs);
  // Tools that manage topics send the same policy again and again.
  if (CleanupPolicyOf(altered->configs) != CleanupPolicyOf(topic->configs)) {
    altered->compacts = WouldCompact(*altered, *metadata);
  }
  metadata->PutTopic(std::move(altered));
  return 0;
}

Result<int64_t> Apply(const record::StartCompaction& command, ClusterMetadata* metadata) {
  TRY_ASSIGN(const std::shared_ptr<const TopicInfo> topic,
             FindTopic(*metadata, command.topic, command.topic_id));
  if (!WouldCompact(*topic, *metadata)) return ChangedMeanwhile("topic '" + command.topic + "'");
  auto started = std::make_shared<TopicInfo>(*topic);
  started->compacts = true;
  metadata->PutTopic(std::move(started));
  return 0;
}

Result<int64_t> Apply(const record::SetMirror& command, ClusterMetadata* metadata) {
  TRY_ASSIGN(const std::shared_ptr<const TopicInfo> topic,
             FindTopic(*metadata, command.topic, command.topic_id));
  if (command.state.generation < topic->mirror.generation) {
    return ChangedMeanwhile("topic '" + command.topic + "'");
  }
  auto changed = std::make_shared<TopicInfo>(*topic);
  changed->mirror = command.state;
  metadata->PutTopic(std::move(changed));
  return 0;
}

// ---- the trash ----

Result<int64_t> Apply(const record::TrashTopic& command, ClusterMetadata* metadata) {
  TRY_ASSIGN(const std::shared_ptr<const TopicInfo> topic,
             FindTopic(*metadata, command.name, command.id));
  if (metadata->trash.contains(command.id)) return ChangedMeanwhile("the trash");
  TRY(Apply(record::DeleteTopic{command.name, command.id}, metadata));
  auto deleted = std::make_shared<TopicInfo>(*topic);
  deleted->deleted_at_ms = command.deleted_at_ms;
  metadata->PutTopic(std::move(deleted));
  return 0;
}

Result<int64_t> Apply(const record::UndeleteTopic& command, ClusterMetadata* metadata) {
  TRY(CheckTopicName(command.name));
  const auto deleted = metadata->trash.find(command.id);
  if (deleted == metadata->trash.end()) return ChangedMeanwhile("the trash");
  if (metadata->FindTopic(command.name)) {
    return Error{ErrorCode::kAlreadyExists,
                 "another topic is called '" + command.name +
                     "' now; delete that one first, or choose a new name"};
  }
  auto topic = std::make_shared<TopicInfo>(*deleted->second);
  topic->name = command.name;
  topic->deleted_at_ms.reset();
  TakeOutOfTrash(command.id, metadata);
  metadata->PutTopic(std::move(topic));
  return 0;
}

Result<int64_t> Apply(const record::PurgeTopics& command, ClusterMetadata* metadata) {
  bool purged = false;
  for (const Uuid& id : command.ids) purged |= TakeOutOfTrash(id, metadata);
  if (!purged) return ChangedMeanwhile("the trash");
  return 0;
}

// ---- replicas ----

Status CheckChange(const ClusterMetadata& metadata, const PartitionInfo& partition,
                   const record::ReplicaChange& change) {
  if (partition.revision != change.revision) return ChangedMeanwhile("the partition's replicas");
  for (const NodeId node : change.replicas) {
    if (change.may_return || !Contains(partition.leaving, node)) continue;
    return Error{ErrorCode::kFailedPrecondition,
                 Name(node) + " is still leaving this partition: repeat when it has left"};
  }
  return CheckReplicas(metadata, change.replicas, partition.replicas);
}

void ChangePartition(const record::ReplicaChange& change, PartitionInfo* partition) {
  const std::vector<NodeId>& replicas = change.replicas;
  if (partition->replicas == replicas) return;
  std::erase_if(partition->stand_ins, [&](NodeId node) { return !Contains(replicas, node); });
  if (Contains(replicas, change.stand_in)) partition->stand_ins.push_back(change.stand_in);
  for (const NodeId node : partition->replicas) {
    if (!Contains(replicas, node)) partition->leaving.push_back(node);
  }
  std::erase_if(partition->leaving, [&](NodeId node) { return Contains(replicas, node); });
  partition->replicas = replicas;
  ++partition->revision;
}

/// What all partitions of a topic are to have is the topic's, and that of new ones.
void KeepFactor(int32_t wanted, PartitionInfo* partition, TopicInfo* topic) {
  partition->replication_factor = wanted == topic->replication_factor ? 0 : wanted;
  if (wanted == topic->replication_factor) return;
  const bool all = std::all_of(
      topic->partitions.begin(), topic->partitions.end(),
      [&](const PartitionInfo& other) { return ReplicationFactorOf(*topic, other) == wanted; });
  if (!all) return;
  topic->replication_factor = wanted;
  topic->awaits_third_node = false;
  for (PartitionInfo& other : topic->partitions) other.replication_factor = 0;
}

Result<int64_t> Apply(const record::ChangeReplicas& command, ClusterMetadata* metadata) {
  std::map<GroupId, std::shared_ptr<TopicInfo>> edited;  // one copy a topic, by its first group
  int64_t changed = 0;
  std::optional<Error> refused;
  for (const record::ReplicaChange& change : command.changes) {
    const std::shared_ptr<const TopicInfo> stored = metadata->FindTopicOfGroup(change.group);
    if (!stored) {
      refused = Error{ErrorCode::kUnknownTopic, "the partition's topic was deleted meanwhile"};
      continue;
    }
    const int32_t number = metadata->FindGroup(change.group)->partition;
    std::shared_ptr<TopicInfo>& topic = edited[stored->partitions.front().group];
    if (!topic) topic = std::make_shared<TopicInfo>(*stored);
    PartitionInfo& partition = topic->partitions.at(static_cast<size_t>(number));
    if (const Status status = CheckChange(*metadata, partition, change); !status.ok()) {
      // Two tries of one move may have been planned from the same revision.
      if (!change.by_hand || partition.replicas != change.replicas) refused = status.error();
      continue;
    }
    const size_t before = partition.replicas.size();
    ChangePartition(change, &partition);
    const size_t now = change.replicas.size();
    if (change.sets_factor || (change.by_hand && now != before)) {
      KeepFactor(static_cast<int32_t>(now), &partition, topic.get());
    }
    if (change.sets_factor) topic->awaits_third_node = false;
    ++changed;
  }
  if (changed == 0 && refused) return *refused;
  if (changed == 0) return 0;
  for (const auto& [first, topic] : edited) metadata->PutTopic(topic);
  return changed;
}

Result<int64_t> Apply(const record::SettleReplicas& command, ClusterMetadata* metadata) {
  const PartitionInfo* partition = metadata->FindGroup(command.group);
  if (partition == nullptr || partition->revision != command.revision) {
    return ChangedMeanwhile("the partition's replicas");
  }
  if (partition->leaving.empty()) return 0;
  auto topic = std::make_shared<TopicInfo>(*metadata->FindTopicOfGroup(command.group));
  topic->partitions.at(static_cast<size_t>(partition->partition)).leaving.clear();
  metadata->PutTopic(topic);
  return 0;
}

Result<int64_t> Apply(const record::AllotProducerIds& command, ClusterMetadata* metadata) {
  if (command.count < 1 || command.count > kMaxProducerIdsPerBlock) {
    return Error{ErrorCode::kInvalidArgument,
                 "producer ids come in blocks of 1 to " + std::to_string(kMaxProducerIdsPerBlock)};
  }
  const int64_t first = metadata->next_producer_id;
  metadata->next_producer_id += command.count;
  return first;
}

Result<int64_t> Apply(const record::AlterClusterConfigs& command, ClusterMetadata* metadata) {
  ApplyChanges(command.changes, &metadata->cluster_configs);
  return 0;
}

Result<int64_t> SetSecurity(Result<security::SecurityState> state, ClusterMetadata* metadata) {
  if (!state.ok()) return state.error();
  metadata->security = std::make_shared<const security::SecurityState>(*std::move(state));
  return 0;
}

Result<int64_t> Apply(const record::AlterUser& command, ClusterMetadata* metadata) {
  return SetSecurity(OrEmpty(metadata->security).WithUser(command.change, command.token_key),
                     metadata);
}

Result<int64_t> Apply(const record::AlterAcls& command, ClusterMetadata* metadata) {
  return SetSecurity(OrEmpty(metadata->security).WithAcls(command.add, command.remove), metadata);
}

Result<int64_t> Apply(const record::AlterQuotas& command, ClusterMetadata* metadata) {
  TRY_ASSIGN(quotas::QuotaSet next, quotas::OrEmpty(metadata->quotas).With(command.changes));
  metadata->quotas =
      next.rates.empty() ? nullptr : std::make_shared<const quotas::QuotaSet>(std::move(next));
  return 0;
}

Result<int64_t> Apply(const record::AlterQueue& command, ClusterMetadata* metadata) {
  TRY(ApplyQueueChange(command.change, metadata));
  return 0;
}

Result<int64_t> Apply(const record::ChangeBackup& command, ClusterMetadata* metadata) {
  TRY(ApplyBackupChange(command.change, metadata));
  return 0;
}

Result<int64_t> Apply(const record::SetFeatureLevel& command, ClusterMetadata* metadata) {
  if (metadata->headers_true_from_ms == 0 && command.date_ms > 0) {
    metadata->headers_true_from_ms = NeverHeldATopic(*metadata) ? 1 : command.date_ms;
  }
  if (metadata->feature_level < kGrowingReplicasFeatureLevel &&
      command.level >= kGrowingReplicasFeatureLevel) {
    GrowInternalTopics(metadata);
  }
  metadata->feature_level = std::max(metadata->feature_level, command.level);
  return metadata->feature_level;
}

}  // namespace

Result<int64_t> ApplyRecord(const record::Body& command, ClusterMetadata* metadata) {
  if (metadata->cluster_id.IsZero() && !std::holds_alternative<record::FoundCluster>(command)) {
    return Error{ErrorCode::kUnavailable, "the cluster is still being bootstrapped: try again"};
  }
  return std::visit([metadata](const auto& body) { return Apply(body, metadata); }, command);
}

}  // namespace jangada::server
