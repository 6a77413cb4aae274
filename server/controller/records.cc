#include "server/controller/records.h"

#include <algorithm>
#include <utility>

#include "jangada/v1/controller_records.pb.h"
#include "server/controller/backup_records.h"
#include "server/controller/mirror_records.h"
#include "server/controller/queue_records.h"
#include "server/controller/quota_records.h"
#include "server/controller/records_envelope.h"
#include "server/controller/records_uuid.h"
#include "server/controller/security_records.h"
#include "server/controller/upgrade.h"

namespace jangada::server::record {
namespace {

namespace pb = jangada::v1::controller;

// ---- shared parts: ToProto writes, FromProto reads ----
// Reading is lenient about values: a record was checked before it was proposed and is checked again
// when it is applied. Only the shape of a UUID is checked here, by the caller of ReadUuid.

void ToProto(const Uuid& id, pb::Uuid* out) { out->set_raw(id.Raw()); }

void ToProto(const Endpoint& endpoint, pb::Endpoint* out) {
  out->set_host(endpoint.host);
  out->set_port(endpoint.port);
}

Endpoint FromProto(const pb::Endpoint& in) { return {in.host(), static_cast<uint16_t>(in.port())}; }

void ToProto(const std::vector<NodeId>& nodes, pb::Replicas* out) {
  for (const NodeId node : nodes) out->add_nodes(node.value());
}

std::vector<NodeId> FromProto(const pb::Replicas& in) {
  std::vector<NodeId> nodes;
  for (const int32_t node : in.nodes()) nodes.emplace_back(node);
  return nodes;
}

void ToProto(const SeedDisk& seed_node, pb::FounderDisk* out) {
  out->set_node(seed_node.node.value());
  ToProto(seed_node.peer, out->mutable_peer());
  ToProto(seed_node.disk_id, out->mutable_disk_id());
}

SeedDisk FromProto(const pb::FounderDisk& in, bool* good) {
  return {NodeId(in.node()), FromProto(in.peer()), ReadUuid(in.disk_id(), good)};
}

void ToProto(const NodeInfo& node, pb::NodeInfo* out) {
  out->set_node(node.id.value());
  if (!node.disk_id.IsZero()) ToProto(node.disk_id, out->mutable_disk_id());
  out->set_removing(node.removing);
  out->set_replacing(node.replacing);
  out->set_rack(node.rack);
  ToProto(node.peer, out->mutable_peer());
  ToProto(node.grpc, out->mutable_grpc());
  ToProto(node.kafka, out->mutable_kafka());
  ToProto(node.http, out->mutable_http());
  out->set_first_group(node.first_group.value());
  auto& listeners = *out->mutable_kafka_listeners();
  for (const auto& [name, at] : node.kafka_listeners) ToProto(at, &listeners[name]);
}

NodeInfo FromProto(const pb::NodeInfo& in, bool* good) {
  NodeInfo node;
  node.id = NodeId(in.node());
  node.disk_id = ReadUuid(in.disk_id(), good);
  node.removing = in.removing();
  node.replacing = in.replacing();
  node.rack = in.rack();
  node.peer = FromProto(in.peer());
  node.grpc = FromProto(in.grpc());
  node.kafka = FromProto(in.kafka());
  node.http = FromProto(in.http());
  node.first_group = GroupId(in.first_group());
  for (const auto& [name, at] : in.kafka_listeners()) node.kafka_listeners[name] = FromProto(at);
  return node;
}

template <class ProtoMap>
void ToProto(const std::map<std::string, std::string>& from, ProtoMap* out) {
  for (const auto& [key, value] : from) (*out)[key] = value;
}

template <class ProtoMap>
std::map<std::string, std::string> FromProtoMap(const ProtoMap& in) {
  return {in.begin(), in.end()};
}

using ConfigChanges = std::map<std::string, std::optional<std::string>>;

void WriteChanges(const ConfigChanges& changes, auto* out) {
  for (const auto& [key, value] : changes) {
    pb::ConfigChange* change = out->add_changes();
    change->set_key(key);
    change->set_unset(!value.has_value());
    if (value) change->set_value(*value);
  }
}

ConfigChanges ReadChanges(const auto& in) {
  ConfigChanges changes;
  for (const pb::ConfigChange& change : in.changes()) {
    changes[change.key()] = change.unset() ? std::nullopt : std::optional(change.value());
  }
  return changes;
}

// ---- commands: one Write and one Read each ----

void Write(const FoundCluster& body, pb::Command* out) {
  pb::FoundCluster* to = out->mutable_found_cluster();
  ToProto(body.cluster_id, to->mutable_cluster_id());
  for (const SeedDisk& seed_node : body.seed_nodes) ToProto(seed_node, to->add_founders());
}

Body Read(const pb::FoundCluster& in, bool* good) {
  FoundCluster body;
  body.cluster_id = ReadUuid(in.cluster_id(), good);
  for (const pb::FounderDisk& seed_node : in.founders()) {
    body.seed_nodes.push_back(FromProto(seed_node, good));
  }
  return body;
}

void Write(const RegisterNode& body, pb::Command* out) {
  ToProto(body.node, out->mutable_register_node()->mutable_node());
}

Body Read(const pb::RegisterNode& in, bool* good) {
  return RegisterNode{FromProto(in.node(), good)};
}

void Write(const AdmitNode& body, pb::Command* out) {
  out->mutable_admit_node()->set_node(body.node.value());
}
void Write(const RemoveNode& body, pb::Command* out) {
  out->mutable_remove_node()->set_node(body.node.value());
  for (const Uuid& id : body.purge) ToProto(id, out->mutable_remove_node()->add_purge());
  if (body.lost_disk.IsZero()) return;
  ToProto(body.lost_disk, out->mutable_remove_node()->mutable_lost_disk());
}
void Write(const ForgetNode& body, pb::Command* out) {
  out->mutable_forget_node()->set_node(body.node.value());
}

void Write(const CreateTopic& body, pb::Command* out) {
  pb::CreateTopic* to = out->mutable_create_topic();
  to->set_name(body.name);
  ToProto(body.id, to->mutable_id());
  to->set_replication_factor(body.replication_factor);
  for (const std::vector<NodeId>& replicas : body.assignment) {
    ToProto(replicas, to->add_assignment());
  }
  ToProto(body.configs, to->mutable_configs());
  to->set_kind(static_cast<uint32_t>(body.kind));
  if (body.mirror.generation > 0) WriteMirror(body.mirror, to->mutable_mirror());
  to->set_awaits_third_node(body.awaits_third_node);
}

Body Read(const pb::CreateTopic& in, bool* good) {
  CreateTopic body;
  body.name = in.name();
  body.id = ReadUuid(in.id(), good);
  body.kind = static_cast<TopicKind>(in.kind());
  body.replication_factor = in.replication_factor();
  for (const pb::Replicas& replicas : in.assignment()) {
    body.assignment.push_back(FromProto(replicas));
  }
  body.configs = FromProtoMap(in.configs());
  body.mirror = ReadMirror(in.mirror(), good);
  body.awaits_third_node = in.awaits_third_node();
  return body;
}

void Write(const DeleteTopic& body, pb::Command* out) {
  pb::DeleteTopic* to = out->mutable_delete_topic();
  to->set_name(body.name);
  ToProto(body.id, to->mutable_id());
}

Body Read(const pb::DeleteTopic& in, bool* good) {
  return DeleteTopic{in.name(), ReadUuid(in.id(), good)};
}

void Write(const AddPartitions& body, pb::Command* out) {
  pb::AddPartitions* to = out->mutable_add_partitions();
  to->set_topic(body.topic);
  ToProto(body.topic_id, to->mutable_topic_id());
  to->set_first(body.first);
  for (const std::vector<NodeId>& replicas : body.assignment) {
    ToProto(replicas, to->add_assignment());
  }
}

Body Read(const pb::AddPartitions& in, bool* good) {
  AddPartitions body;
  body.topic = in.topic();
  body.topic_id = ReadUuid(in.topic_id(), good);
  body.first = in.first();
  for (const pb::Replicas& replicas : in.assignment()) {
    body.assignment.push_back(FromProto(replicas));
  }
  return body;
}

void Write(const AlterTopicConfigs& body, pb::Command* out) {
  pb::AlterTopicConfigs* to = out->mutable_alter_topic_configs();
  to->set_topic(body.topic);
  ToProto(body.topic_id, to->mutable_topic_id());
  WriteChanges(body.changes, to);
}

Body Read(const pb::AlterTopicConfigs& in, bool* good) {
  return AlterTopicConfigs{in.topic(), ReadUuid(in.topic_id(), good), ReadChanges(in)};
}

void Write(const StartCompaction& body, pb::Command* out) {
  out->mutable_start_compaction()->set_topic(body.topic);
  ToProto(body.topic_id, out->mutable_start_compaction()->mutable_topic_id());
}

Body Read(const pb::StartCompaction& in, bool* good) {
  return StartCompaction{in.topic(), ReadUuid(in.topic_id(), good)};
}

void Write(const ChangeReplicas& body, pb::Command* out) {
  pb::ChangeReplicas* changes = out->mutable_change_replicas();  // also without any
  for (const ReplicaChange& change : body.changes) {
    pb::ReplicaChange* to = changes->add_changes();
    to->set_group(change.group.value());
    to->set_revision(change.revision);
    ToProto(change.replicas, to->mutable_replicas());
    to->set_may_return(change.may_return);
    to->set_by_hand(change.by_hand);
    to->set_sets_factor(change.sets_factor);
    to->set_stand_in(change.stand_in.value());
  }
}

Body Read(const pb::ChangeReplicas& in) {
  ChangeReplicas body;
  for (const pb::ReplicaChange& change : in.changes()) {
    body.changes.push_back({GroupId(change.group()), change.revision(),
                            FromProto(change.replicas()), change.may_return(), change.by_hand(),
                            change.sets_factor(), NodeId(change.stand_in())});
  }
  return body;
}

void Write(const SettleReplicas& body, pb::Command* out) {
  out->mutable_settle_replicas()->set_group(body.group.value());
  out->mutable_settle_replicas()->set_revision(body.revision);
}

void Write(const AllotProducerIds& body, pb::Command* out) {
  out->mutable_allot_producer_ids()->set_count(body.count);
}

void Write(const RestoreCluster& body, pb::Command* out) {
  ToProto(body.cluster_id, out->mutable_restore_cluster()->mutable_cluster_id());
}

void Write(const SetFeatureLevel& body, pb::Command* out) {
  out->mutable_set_feature_level()->set_level(body.level);
  out->mutable_set_feature_level()->set_date_ms(body.date_ms);
}

void Write(const TrashTopic& body, pb::Command* out) {
  pb::TrashTopic* to = out->mutable_trash_topic();
  to->set_name(body.name);
  ToProto(body.id, to->mutable_id());
  to->set_deleted_at_ms(body.deleted_at_ms);
}

Body Read(const pb::TrashTopic& in, bool* good) {
  return TrashTopic{in.name(), ReadUuid(in.id(), good), in.deleted_at_ms()};
}

void Write(const UndeleteTopic& body, pb::Command* out) {
  ToProto(body.id, out->mutable_undelete_topic()->mutable_id());
  out->mutable_undelete_topic()->set_name(body.name);
}

void Write(const PurgeTopics& body, pb::Command* out) {
  pb::PurgeTopics* to = out->mutable_purge_topics();  // also without any
  for (const Uuid& id : body.ids) ToProto(id, to->add_ids());
}

void Write(const AlterClusterConfigs& body, pb::Command* out) {
  WriteChanges(body.changes, out->mutable_alter_cluster_configs());
}

/// nullopt: no kind of command that this program knows.
std::optional<Body> ReadBody(const pb::Command& in, bool* good) {
  switch (in.body_case()) {
    case pb::Command::kFoundCluster: return Read(in.found_cluster(), good);
    case pb::Command::kRegisterNode: return Read(in.register_node(), good);
    case pb::Command::kAdmitNode: return AdmitNode{NodeId(in.admit_node().node())};
    case pb::Command::kRemoveNode:
      return RemoveNode{NodeId(in.remove_node().node()), ReadUuids(in.remove_node().purge(), good),
                        ReadUuid(in.remove_node().lost_disk(), good)};
    case pb::Command::kForgetNode: return ForgetNode{NodeId(in.forget_node().node())};
    case pb::Command::kCreateTopic: return Read(in.create_topic(), good);
    case pb::Command::kDeleteTopic: return Read(in.delete_topic(), good);
    case pb::Command::kAddPartitions: return Read(in.add_partitions(), good);
    case pb::Command::kAlterTopicConfigs: return Read(in.alter_topic_configs(), good);
    case pb::Command::kChangeReplicas: return Read(in.change_replicas());
    case pb::Command::kSettleReplicas:
      return SettleReplicas{GroupId(in.settle_replicas().group()), in.settle_replicas().revision()};
    case pb::Command::kAllotProducerIds: return AllotProducerIds{in.allot_producer_ids().count()};
    case pb::Command::kSetFeatureLevel:
      return SetFeatureLevel{in.set_feature_level().level(), in.set_feature_level().date_ms()};
    case pb::Command::kTrashTopic: return Read(in.trash_topic(), good);
    case pb::Command::kUndeleteTopic:
      return UndeleteTopic{ReadUuid(in.undelete_topic().id(), good), in.undelete_topic().name()};
    case pb::Command::kPurgeTopics: return PurgeTopics{ReadUuids(in.purge_topics().ids(), good)};
    case pb::Command::kAlterClusterConfigs:
      return AlterClusterConfigs{ReadChanges(in.alter_cluster_configs())};
    case pb::Command::kAlterUser: return ReadAlterUser(in.alter_user(), good);
    case pb::Command::kAlterAcls: return ReadAlterAcls(in.alter_acls(), good);
    case pb::Command::kAlterQuotas: return ReadAlterQuotas(in.alter_quotas());
    case pb::Command::kAlterQueue: return ReadAlterQueue(in.alter_queue(), good);
    case pb::Command::kChangeBackup: return ReadChangeBackup(in.change_backup(), good);
    case pb::Command::kSetMirror: return ReadSetMirror(in.set_mirror(), good);
    case pb::Command::kStartCompaction: return Read(in.start_compaction(), good);
    case pb::Command::kRestoreCluster:
      return RestoreCluster{ReadUuid(in.restore_cluster().cluster_id(), good)};
    case pb::Command::BODY_NOT_SET: return std::nullopt;
  }
  return std::nullopt;
}

// ---- the metadata ----

void ToProto(const TopicInfo& topic, pb::Topic* out) {
  out->set_name(topic.name);
  ToProto(topic.id, out->mutable_id());
  out->set_replication_factor(topic.replication_factor);
  for (const PartitionInfo& partition : topic.partitions) {
    pb::Partition* to = out->add_partitions();
    to->set_group(partition.group.value());
    ToProto(partition.replicas, to->mutable_replicas());
    ToProto(partition.first_voters, to->mutable_founders());
    to->set_revision(partition.revision);
    ToProto(partition.leaving, to->mutable_leaving());
    to->set_replication_factor(partition.replication_factor);
    for (const NodeId node : partition.stand_ins) to->add_stand_ins(node.value());
  }
  ToProto(topic.configs, out->mutable_configs());
  out->set_kind(static_cast<uint32_t>(topic.kind));
  out->set_compacts(topic.compacts);
  if (topic.mirror.generation > 0) WriteMirror(topic.mirror, out->mutable_mirror());
  out->set_awaits_third_node(topic.awaits_third_node);
}

TopicInfo FromProto(const pb::Topic& in, bool* good) {
  TopicInfo topic;
  topic.name = in.name();
  topic.id = ReadUuid(in.id(), good);
  topic.kind = static_cast<TopicKind>(in.kind());
  topic.replication_factor = in.replication_factor();
  for (const pb::Partition& from : in.partitions()) {
    PartitionInfo partition;
    partition.partition = static_cast<int32_t>(topic.partitions.size());
    partition.group = GroupId(from.group());
    partition.replicas = FromProto(from.replicas());
    partition.first_voters = FromProto(from.founders());
    partition.revision = from.revision();
    partition.leaving = FromProto(from.leaving());
    partition.replication_factor = from.replication_factor();
    for (const int32_t node : from.stand_ins()) partition.stand_ins.emplace_back(node);
    topic.partitions.push_back(std::move(partition));
  }
  topic.configs = FromProtoMap(in.configs());
  topic.compacts = in.compacts();
  topic.mirror = ReadMirror(in.mirror(), good);
  topic.awaits_third_node = in.awaits_third_node();
  return topic;
}

/// A kind of topic from the future: its partitions would be run as what they are not.
Status CheckKind(uint32_t kind, const char* what) {
  if (kind <= static_cast<uint32_t>(TopicKind::kTransactions)) return {};
  return Unsupported(std::string(what) + " has a kind of topic that this program doesn't know");
}

}  // namespace

Result<Bytes> EncodeFor(uint32_t feature_level, const Command& command) {
  pb::Command out;
  out.set_request(command.request);
  std::visit([&out](const auto& body) { Write(body, &out); }, command.body);
  const auto* raise = std::get_if<SetFeatureLevel>(&command.body);
  const uint32_t level =
      std::max({kFloorFeatureLevel, LevelOf(out), raise == nullptr ? 0 : raise->level});
  const bool may_exceed = raise != nullptr || std::holds_alternative<FoundCluster>(command.body);
  if (level > feature_level && !may_exceed) return NeedsFeatureLevel(level, feature_level);
  out.set_version(level);
  return Serialize(out);
}

Bytes EncodeCommand(const Command& command) {
  return EncodeFor(kNewestFeatureLevel, command).value();
}

Result<Command> DecodeCommand(std::string_view bytes) {
  constexpr const char* kWhat = "a record of the controller's log";
  pb::Command in;
  if (!in.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return Corrupt(kWhat);
  TRY(CheckShape(in, kWhat, in.version()));
  if (in.set_feature_level().level() > in.version()) return Corrupt(kWhat);
  TRY(CheckKind(in.create_topic().kind(), kWhat));
  bool good = true;
  std::optional<Body> body = ReadBody(in, &good);
  if (!good || !body) return Corrupt(kWhat);
  return Command{in.request(), *std::move(body)};
}

Bytes EncodeMetadata(const ClusterMetadata& metadata) {
  pb::Image out;
  out.set_version(metadata.feature_level);
  ToProto(metadata.cluster_id, out.mutable_cluster_id());
  out.set_applied(metadata.version);
  for (const SeedDisk& seed_node : metadata.seed_nodes) ToProto(seed_node, out.add_founders());
  for (const auto& [id, node] : metadata.nodes) ToProto(node, out.add_nodes());
  for (const auto& [name, topic] : metadata.topics) ToProto(*topic, out.add_topics());
  for (const Uuid& id : metadata.deleted_topics) ToProto(id, out.add_deleted_topics());
  for (const Uuid& id : metadata.lost_disks) ToProto(id, out.add_lost_disks());
  for (const auto& [id, topic] : metadata.trash) {
    pb::TrashedTopic* to = out.add_trash();
    ToProto(*topic, to->mutable_topic());
    to->set_deleted_at_ms(*topic->deleted_at_ms);
  }
  out.set_next_group(metadata.next_group);
  out.set_next_producer_id(metadata.next_producer_id);
  out.set_restored(metadata.restored);
  out.set_headers_true_from_ms(metadata.headers_true_from_ms);
  ToProto(metadata.cluster_configs, out.mutable_cluster_configs());
  if (metadata.security) WriteSecurity(*metadata.security, out.mutable_security());
  if (metadata.quotas) WriteQuotas(*metadata.quotas, &out);
  if (metadata.queues) WriteQueues(*metadata.queues, &out);
  if (metadata.backup) WriteBackup(*metadata.backup, out.mutable_backup());
  // A record of an older kind was turned into something that older programs cannot read.
  DCHECK(LevelOf(out) <= metadata.feature_level);
  return Serialize(out);
}

Result<ClusterMetadata> DecodeMetadata(std::string_view bytes) {
  constexpr const char* kWhat = "a checkpoint of the controller";
  pb::Image in;
  if (!in.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return Corrupt(kWhat);
  TRY(CheckShape(in, kWhat, in.version()));
  for (const pb::Topic& topic : in.topics()) TRY(CheckKind(topic.kind(), kWhat));
  bool good = true;
  ClusterMetadata metadata;
  metadata.cluster_id = ReadUuid(in.cluster_id(), &good);
  metadata.version = in.applied();
  metadata.feature_level = in.version();
  for (const pb::FounderDisk& seed_node : in.founders()) {
    metadata.seed_nodes.push_back(FromProto(seed_node, &good));
  }
  for (const pb::NodeInfo& node : in.nodes()) {
    metadata.nodes[NodeId(node.node())] = FromProto(node, &good);
  }
  for (const pb::Topic& from : in.topics()) {
    metadata.PutTopic(std::make_shared<const TopicInfo>(FromProto(from, &good)));
  }
  for (const pb::TrashedTopic& from : in.trash()) {
    TRY(CheckKind(from.topic().kind(), kWhat));
    TopicInfo topic = FromProto(from.topic(), &good);
    topic.deleted_at_ms = from.deleted_at_ms();
    if (metadata.trash.contains(topic.id)) return Corrupt(kWhat);
    metadata.PutTopic(std::make_shared<const TopicInfo>(std::move(topic)));
  }
  metadata.deleted_topics = ReadUuids(in.deleted_topics(), &good);
  metadata.lost_disks = ReadUuids(in.lost_disks(), &good);
  metadata.next_group = in.next_group();
  metadata.next_producer_id = in.next_producer_id();
  metadata.restored = in.restored();
  metadata.headers_true_from_ms = in.headers_true_from_ms();
  metadata.cluster_configs = FromProtoMap(in.cluster_configs());
  if (in.has_security()) metadata.security = ReadSecurity(in.security(), &good);
  metadata.quotas = ReadQuotas(in, &good);
  metadata.queues = ReadQueues(in, &good);
  if (in.has_backup()) {
    metadata.backup = std::make_shared<const BackupState>(ReadBackup(in.backup(), &good));
  }
  if (!good || !metadata.HasDistinctGroups()) return Corrupt(kWhat);
  return metadata;
}

}  // namespace jangada::server::record
