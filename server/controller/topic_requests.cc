// Where topics are created, grown, altered, moved, deleted and undeleted: the controller's leader
// checks each such request against its metadata and plans the record for it. placement.h chooses
// the nodes; apply_record.cc makes the record's change on every node. Runs on group 0's shard.
#include <algorithm>
#include <utility>

#include "base/invalid.h"
#include "server/cluster/mirror_steps.h"
#include "server/cluster/topic_config.h"
#include "server/controller/apply_record.h"
#include "server/controller/controller_leader.h"
#include "server/controller/default_replicas.h"
#include "server/controller/nodes.h"
#include "server/controller/placement.h"
#include "server/controller/queue_changes.h"
#include "server/controller/trash.h"

namespace jangada::server {
namespace {

using TopicPtr = std::shared_ptr<const TopicInfo>;

/// Altered like a config of a topic, but not stored as one.
constexpr const char* kReplicationFactor = "replication.factor";

/// What nobody may do to the topic of the consumer groups.
Error OwnTopic(std::string sentence) { return {ErrorCode::kPermissionDenied, std::move(sentence)}; }

/// For a topic that lost replicas with removed nodes, and is to ask for no more than `factor`.
Result<record::ChangeReplicas> KeepPresentReplicas(const TopicInfo& topic,
                                                   const std::optional<std::string>& factor) {
  record::ChangeReplicas keep;
  for (const PartitionInfo& partition : topic.partitions) {
    if (factor != std::to_string(partition.replicas.size())) {
      return Invalid(
          "replication.factor takes only the number of replicas that every partition has; to add "
          "or drop replicas, run `jangada topic alter " +
          topic.name + " --replicas N`");
    }
    keep.changes.push_back({.group = partition.group,
                            .revision = partition.revision,
                            .replicas = partition.replicas,
                            .sets_factor = true});
  }
  return keep;
}

Result<TopicPtr> FindTopic(const ClusterMetadata& metadata, const std::string& name) {
  TopicPtr topic = metadata.FindTopic(name);
  if (topic) return topic;
  return Error{ErrorCode::kUnknownTopic, "there is no topic '" + name + "'"};
}

/// An earlier attempt made the topic of that id, whether it is still there or was deleted since:
/// whatever would speak against it now is no refusal.
bool WasMadeBefore(const ClusterMetadata& metadata, const std::string& name, const Uuid& id) {
  const TopicPtr topic = metadata.FindTopic(name);
  return (topic && topic->id == id) || metadata.WasDeleted(id);
}

/// Changes nothing where it was made before.
record::Body SameAgain(const std::string& name, const Uuid& id) {
  record::CreateTopic body;
  body.name = name;
  body.id = id;
  return body;
}

Result<TopicPtr> FindTopicToDelete(const ClusterMetadata& metadata, const std::string& name) {
  TRY_ASSIGN(TopicPtr topic, FindTopic(metadata, name));
  if (topic->kind == TopicKind::kRecords) return topic;
  if (topic->kind == TopicKind::kTransactions) {
    return OwnTopic("the topic '" + name + "' holds the transactions and cannot be deleted");
  }
  return OwnTopic("the topic '" + name +
                  "' holds the consumer groups and cannot be deleted; delete single groups");
}

const char* WhatIsKeptIn(const std::string& internal_topic) {
  return internal_topic == kGroupsTopic ? "consumer groups" : "transactions";
}

Status CheckNotInternal(const std::string& name) {
  if (!IsInternalTopic(name)) return {};
  return OwnTopic("the topic '" + name + "' is internal: it is created at the first use of " +
                  WhatIsKeptIn(name));
}

/// At least one.
Result<std::vector<Uuid>> FindInTrash(const ClusterMetadata& metadata, const std::string& name,
                                      const std::optional<Uuid>& wanted) {
  std::vector<Uuid> ids;
  for (const auto& [id, topic] : metadata.trash) {
    if (topic->name == name && (!wanted || id == *wanted)) ids.push_back(id);
  }
  if (!ids.empty()) return ids;
  return Error{ErrorCode::kNotFound, "the trash holds no topic '" + name + "'" +
                                         (wanted ? " with that id" : "") +
                                         "; `jangada topic trash` shows what it holds"};
}

/// A topic does not lose replicas that its min.insync.replicas counts on.
Status CheckFewerReplicas(const TopicInfo& topic, size_t replicas) {
  TRY_ASSIGN(const TopicConfig config, ParseTopicConfig(ValidOverrides(topic.configs)));
  return CheckMinInsyncReplicas(config.min_insync_replicas, static_cast<int32_t>(replicas));
}

void SetDefaultFactor(const ClusterMetadata& metadata, record::CreateTopic* topic) {
  topic->replication_factor = WantedReplicasOf(metadata);
  topic->awaits_third_node = AwaitsThirdNode(metadata, topic->replication_factor);
}

}  // namespace

/// Whether the cluster bears so many partitions more. Those in the trash do not count: they are
/// purged to make space (trash.h).
Status ControllerLeader::CheckRoomFor(size_t partitions) const {
  size_t present = metadata().partitions.live;
  for (const Assignment& assignment : state_->assignments_under_way) present += assignment.size();
  if (present + partitions <= kMaxPartitionsOfCluster) return {};
  return Invalid("a cluster can have at most " + std::to_string(kMaxPartitionsOfCluster) +
                 " partitions; this one has " + std::to_string(present) +
                 ": delete topics, or give new ones fewer partitions");
}

Result<record::Body> ControllerLeader::Plan(const request::CreateTopic& request) const {
  TRY(CheckTopicName(request.name));
  if (WasMadeBefore(metadata(), request.name, request.id))
    return SameAgain(request.name, request.id);
  if (metadata().FindTopic(request.name)) {
    return Error{ErrorCode::kAlreadyExists,
                 "topic '" + request.name +
                     "' already exists; choose another name, or use the one that is there"};
  }
  TRY(CheckNotInternal(request.name));
  record::CreateTopic body;
  body.replication_factor = request.replication_factor;
  int32_t placed_replicas = request.replication_factor;
  if (!request.assignment.empty()) {
    body.replication_factor = static_cast<int32_t>(request.assignment.front().size());
  } else if (request.replication_factor == kDefaultReplicas) {
    SetDefaultFactor(metadata(), &body);
    placed_replicas = DefaultReplicasOf(metadata());
  }
  TRY(context_.host.ValidateTopicConfigs(request.configs, body.replication_factor));
  TRY(CheckSettingsAgree({}, {request.configs.begin(), request.configs.end()}));
  body.name = request.name;
  body.id = request.id;
  body.configs = request.configs;
  if (request.assignment.empty()) {
    if (request.partitions > static_cast<int32_t>(kMaxPartitionsPerTopic)) {
      return Invalid("a topic can have at most " + std::to_string(kMaxPartitionsPerTopic) +
                     " partitions");
    }
    TRY(CheckRoomFor(static_cast<size_t>(std::max(request.partitions, 0))));
    TRY_ASSIGN(body.assignment, PlacePartitions(metadata(), FitCandidates(), request.partitions,
                                                placed_replicas, state_->assignments_under_way));
    SpreadLeadersOverShards(context_.host.ShardCount(), &body.assignment);
    return record::Body(std::move(body));
  }
  TRY(CheckRoomFor(request.assignment.size()));
  for (const std::vector<NodeId>& replicas : request.assignment) {
    TRY(CheckReplicas(metadata(), replicas));
    if (replicas.size() != request.assignment.front().size()) {
      return Invalid("every partition of a topic must have the same number of replicas");
    }
  }
  body.assignment = request.assignment;
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::CreateGroupsTopic& request) const {
  return PlanInternalTopic(kGroupsTopic, TopicKind::kGroups, request.id, request.partitions);
}

Result<record::Body> ControllerLeader::Plan(const request::CreateTransactionsTopic& request) const {
  return PlanInternalTopic(kTransactionsTopic, TopicKind::kTransactions, request.id,
                           request.partitions);
}

Result<record::Body> ControllerLeader::PlanInternalTopic(const char* name, TopicKind kind,
                                                         const Uuid& id, int32_t partitions) const {
  if (WasMadeBefore(metadata(), name, id)) return SameAgain(name, id);
  if (metadata().FindTopic(name)) {
    return Error{ErrorCode::kAlreadyExists, std::string("topic '") + name + "' already exists"};
  }
  record::CreateTopic body;
  body.name = name;
  body.id = id;
  body.kind = kind;
  SetDefaultFactor(metadata(), &body);
  TRY_ASSIGN(body.assignment, PlacePartitions(metadata(), FitCandidates(), partitions,
                                              DefaultReplicasOf(metadata())));
  SpreadLeadersOverShards(context_.host.ShardCount(), &body.assignment);
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::DeleteTopic& request) const {
  const TrashPolicy policy = context_.host.CurrentTrashPolicy();
  if (policy.retention_ms == 0) return Plan(request::EraseTopic{{}, request.name});
  TRY_ASSIGN(const TopicPtr topic, FindTopicToDelete(metadata(), request.name));
  return record::Body(record::TrashTopic{topic->name, topic->id, policy.now_ms});
}

Result<record::Body> ControllerLeader::Plan(const request::EraseTopic& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopicToDelete(metadata(), request.name));
  return record::Body(record::DeleteTopic{topic->name, topic->id});
}

Result<record::Body> ControllerLeader::Plan(const request::UndeleteTopic& request) const {
  TRY_ASSIGN(const std::vector<Uuid> ids, FindInTrash(metadata(), request.name, request.id));
  if (ids.size() > 1) {
    return NotNow("the trash holds " + std::to_string(ids.size()) + " topics called '" +
                  request.name + "'; choose one of `jangada topic trash` with --id");
  }
  const std::string& name = request.new_name.empty() ? request.name : request.new_name;
  TRY(CheckTopicName(name));
  TRY(CheckNotInternal(name));
  TRY(CheckRoomFor(metadata().trash.at(ids.front())->partitions.size()));
  return record::Body(record::UndeleteTopic{ids.front(), name});
}

Result<record::Body> ControllerLeader::Plan(const request::PurgeTopic& request) const {
  TRY_ASSIGN(std::vector<Uuid> ids, FindInTrash(metadata(), request.name, request.id));
  return record::Body(record::PurgeTopics{std::move(ids)});
}

Result<record::Body> ControllerLeader::Plan(const request::CreatePartitions& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.topic));
  if (topic->kind != TopicKind::kRecords) {
    return OwnTopic("the partitions of '" + request.topic + "' cannot be increased: " +
                    WhatIsKeptIn(request.topic) + " would lose their place");
  }
  if (topic->mirror.is_mirror()) return MirrorRefuses(topic->name);
  return PlanPartitions(*topic, request);
}

Result<record::Body> ControllerLeader::PlanPartitions(
    const TopicInfo& topic, const request::CreatePartitions& request) const {
  const auto present = static_cast<int32_t>(topic.partitions.size());
  if (request.total <= present) {
    return Invalid("topic '" + request.topic + "' has " + std::to_string(present) +
                   " partitions: the new number must be greater");
  }
  if (request.total > static_cast<int32_t>(kMaxPartitionsPerTopic)) {
    return Invalid("a topic can have at most " + std::to_string(kMaxPartitionsPerTopic) +
                   " partitions");
  }
  TRY(CheckRoomFor(static_cast<size_t>(request.total - present)));
  TRY(CheckQueuesMayGrow(metadata(), topic, static_cast<size_t>(request.total - present)));
  record::AddPartitions body;
  body.topic = topic.name;
  body.topic_id = topic.id;
  body.first = present;
  if (request.assignment.empty()) {
    Result<Assignment> placed =
        PlacePartitions(metadata(), FitCandidates(), request.total - present,
                        topic.replication_factor, state_->assignments_under_way, &topic);
    if (!placed.ok()) {
      return Error{placed.error().code,
                   "topic '" + request.topic + "' asks for " +
                       std::to_string(topic.replication_factor) +
                       " replicas of each partition, which need as many nodes, a majority of them "
                       "up and not drained: add the partitions when there are enough"};
    }
    body.assignment = *std::move(placed);
    SpreadLeadersOverShards(context_.host.ShardCount(), &body.assignment);
    return record::Body(std::move(body));
  }
  if (request.assignment.size() != static_cast<size_t>(request.total - present)) {
    return Invalid(std::to_string(request.total - present) +
                   " partitions are new, and replicas of " +
                   std::to_string(request.assignment.size()) + " are named: name those of each");
  }
  for (const std::vector<NodeId>& replicas : request.assignment) {
    if (replicas.size() != static_cast<size_t>(topic.replication_factor)) {
      return Invalid("topic '" + request.topic + "' has " +
                     std::to_string(topic.replication_factor) +
                     " replicas of each partition: name as many nodes");
    }
    TRY(CheckReplicas(metadata(), replicas));
    const auto lives = [this](NodeId node) {
      return context_.liveness.IsLive(node, context_.executor.NowUs());
    };
    if (std::none_of(replicas.begin(), replicas.end(), lives)) {
      return Invalid("none of the nodes that are named for a new partition is up: start one");
    }
  }
  body.assignment = request.assignment;
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::AlterTopicConfigs& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.topic));
  if (request.changes.size() == 1 && request.changes.contains(kReplicationFactor)) {
    TRY_ASSIGN(record::ChangeReplicas keep,
               KeepPresentReplicas(*topic, request.changes.begin()->second));
    TRY(CheckFewerReplicas(*topic, keep.changes.front().replicas.size()));
    return record::Body(std::move(keep));
  }
  std::map<std::string, std::string> changed;  // what is taken back needs no check of its value
  for (const auto& [key, value] : request.changes) {
    if (value) changed[key] = *value;
  }
  TRY(context_.host.ValidateTopicConfigs(changed, topic->replication_factor));
  TRY(CheckSettingsAgree(topic->configs, request.changes));
  return record::Body(record::AlterTopicConfigs{topic->name, topic->id, request.changes});
}

Result<record::Body> ControllerLeader::Plan(const request::StartCompaction& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.topic));
  if (topic->kind != TopicKind::kRecords) {
    return NotNow("the topic '" + topic->name +
                  "' is internal, and drops its old records by itself");
  }
  if (!CleanupPolicyOf(topic->configs).compacts) {
    return NotNow("the cleanup.policy of '" + topic->name +
                  "' does not include compact. Compaction keeps only the last record of each key, "
                  "so it destroys a history such as a ledger; if the topic is none, run `jangada "
                  "topic alter " +
                  topic->name + " --set cleanup.policy=compact`");
  }
  return record::Body(record::StartCompaction{topic->name, topic->id});
}

Result<record::Body> ControllerLeader::Plan(const request::MovePartition& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.topic));
  const auto number = static_cast<size_t>(request.partition);
  if (request.partition < 0 || number >= topic->partitions.size()) {
    return Error{ErrorCode::kUnknownTopic, "topic '" + request.topic + "' has no partition " +
                                               std::to_string(request.partition)};
  }
  const PartitionInfo& partition = topic->partitions[number];
  if (request.replicas.size() < partition.replicas.size()) {
    TRY(CheckFewerReplicas(*topic, request.replicas.size()));
  }
  TRY(CheckReplicas(metadata(), request.replicas, partition.replicas));
  for (const NodeId node : request.replicas) {
    if (Contains(partition.replicas, node) || Contains(partition.leaving, node) ||
        context_.liveness.IsLive(node, context_.executor.NowUs())) {
      continue;
    }
    return NotNow(Name(node) + " is down: start it before replicas move there");
  }
  record::ReplicaChange change = ChangeTo(partition, request.replicas);
  change.by_hand = true;
  return record::Body(record::ChangeReplicas{{std::move(change)}});
}

}  // namespace jangada::server
