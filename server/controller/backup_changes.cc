#include "server/controller/backup_changes.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "server/cluster/cluster_clock.h"
#include "server/cluster/move_throttles.h"
#include "server/cluster/queue_set.h"
#include "server/controller/apply_record.h"
#include "server/controller/cluster_changes.h"
#include "server/controller/default_replicas.h"
#include "server/controller/records.h"
#include "server/security/security_state.h"

namespace jangada::server {
namespace {

using Kind = BackupChange::Kind;

/// The topic with these groups, and no replicas.
std::shared_ptr<TopicInfo> Unplaced(const TopicInfo& topic) {
  auto copy = std::make_shared<TopicInfo>(topic);
  for (PartitionInfo& partition : copy->partitions) {
    partition = {.partition = partition.partition,
                 .group = partition.group,
                 .replicas = {},
                 .first_voters = {},
                 .revision = kFirstRevision,
                 .leaving = {}};
  }
  return copy;
}

void RestoreQueues(const QueueSet& former, const RestoreState& restore, ClusterMetadata* metadata) {
  constexpr int64_t kEnd = -1;  // as in server/partition/requests.h
  auto queues = metadata->queues ? std::make_shared<QueueSet>(*metadata->queues)
                                 : std::make_shared<QueueSet>();
  for (const auto& [name, queue] : former.by_name) {
    auto restored = std::make_shared<QueueInfo>(*queue);
    restored->topics.clear();
    for (auto [key, binding] : queue->topics) {
      binding.id = restore.QueueIdOf(binding.id);
      // A partition without a state of this queue got it later than the positions were taken.
      if (binding.start_ms == kEnd) binding.start_ms = restore.repeats_from_ms;
      restored->topics[GroupId(key.value() + restore.group_shift)] = binding;
    }
    queues->Erase(name);
    queues->Put(std::move(restored));
  }
  metadata->queues = std::move(queues);
}

/// The users of this cluster stay as they are: one of them runs the restore.
Result<security::SecurityState> MergeSecurity(const security::SecurityState& former,
                                              const security::SecurityState& present,
                                              const std::string& token_key) {
  TRY_ASSIGN(security::SecurityState merged, present.WithAcls(former.acls->Find({}), {}));
  for (const auto& user : former.users) {
    if (present.FindUser(user->name) == nullptr) merged.users.push_back(user);
  }
  std::ranges::sort(merged.users, {}, [](const auto& user) { return user->name; });
  ++merged.users_revision;
  if (merged.token_key.empty() && !merged.users.empty()) merged.token_key = token_key;
  return merged;
}

void RestoreTopics(const ClusterMetadata& image, uint64_t group_shift, ClusterMetadata* metadata) {
  // Clients that waited for the restore may have had the internal topics created.
  for (const auto& topic : metadata->StoredTopics()) metadata->EraseTopic(topic);
  for (const auto& topic : image.StoredTopics()) {
    auto restored = std::make_shared<TopicInfo>(*topic);
    for (PartitionInfo& partition : restored->partitions) {
      partition.group = GroupId(partition.group.value() + group_shift);
    }
    metadata->PutTopic(std::move(restored));
  }
  GrowReplicas(metadata);  // a node may have come since the record was planned
  metadata->next_group = image.next_group + group_shift;
  metadata->headers_true_from_ms =
      std::max(metadata->headers_true_from_ms, image.headers_true_from_ms);
}

Result<BackupState> ApplyRestore(const BackupChange& change, ClusterMetadata* metadata) {
  if (!change.state.restore) return Error{ErrorCode::kInvalidArgument, "the restore has no plan"};
  RestoreState restore = *change.state.restore;
  if (IsSameRestore(*metadata, change.state)) {
    BackupState state = *metadata->backup;
    if (state.restore) state.restore->skips_damaged |= restore.skips_damaged;
    return state;
  }
  TRY(CheckMayRestore(*metadata));
  TRY_ASSIGN(const ClusterMetadata image, record::DecodeMetadata(change.image));
  for (const auto& topic : image.StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      TRY(CheckReplicas(*metadata, partition.replicas));
    }
  }
  if (image.security) {
    TRY_ASSIGN(security::SecurityState merged,
               MergeSecurity(*image.security, OrEmpty(metadata->security), change.token_key));
    metadata->security = std::make_shared<const security::SecurityState>(std::move(merged));
  }
  if (image.quotas) {
    auto merged = std::make_shared<quotas::QuotaSet>(quotas::OrEmpty(metadata->quotas));
    merged->rates.insert(image.quotas->rates.begin(), image.quotas->rates.end());
    metadata->quotas = std::move(merged);
  }
  metadata->cluster_configs.insert(image.cluster_configs.begin(), image.cluster_configs.end());
  restore.group_shift = metadata->next_group - 1;
  RestoreTopics(image, restore.group_shift, metadata);
  restore.end_group = metadata->next_group;
  if (image.queues) RestoreQueues(*image.queues, restore, metadata);
  BackupState state = change.state;
  state.restore = restore;
  return state;
}

Result<BackupState> Changed(const BackupChange& change, ClusterMetadata* metadata) {
  if (change.kind == Kind::kRestore) return ApplyRestore(change, metadata);
  if (metadata->backup == nullptr) {
    if (change.kind == Kind::kBegin) return BackupState{.id = change.state.id};
    return Error{ErrorCode::kFailedPrecondition,
                 "the cluster has no backup yet; see `jangada bucket status`"};
  }
  BackupState state = *metadata->backup;
  if (change.kind == Kind::kTakeOver && change.state.generation > state.generation) {
    state.generation = change.state.generation;
    state.first_generation = std::max(state.first_generation, change.state.first_generation);
    state.is_read_only = false;
  }
  if (change.kind == Kind::kOffsetsRestored && state.restore) state.restore->has_offsets = true;
  if (change.kind == Kind::kRestored && state.restore) {
    state.restore->has_offsets = state.restore->is_done = true;
  }
  // Most clocks were ahead at the last order: its date would outlast this one.
  if (change.kind == Kind::kErase &&
      state.erase_ms > change.state.erase_ms + ClusterClock::kFarMs) {
    state.erase_ms = state.erased_ms = 0;
  }
  // A sweep for that replaced order may still end.
  if (change.kind == Kind::kErased && change.state.erased_ms > state.erase_ms) return state;
  state.erase_ms = std::max(state.erase_ms, change.state.erase_ms);
  state.erased_ms = std::max(state.erased_ms, change.state.erased_ms);
  return state;
}

}  // namespace

Bytes EncodeImage(const ClusterMetadata& metadata) {
  ClusterMetadata image;
  image.cluster_id = metadata.cluster_id;
  image.feature_level = metadata.feature_level;
  image.headers_true_from_ms = metadata.headers_true_from_ms;
  image.next_group = metadata.next_group;
  image.cluster_configs = metadata.cluster_configs;
  EraseMoveThrottles(&image.cluster_configs);
  image.quotas = metadata.quotas;
  image.queues = metadata.queues;
  if (metadata.security) {
    auto security = std::make_shared<security::SecurityState>(*metadata.security);
    // A checkpoint with users has a key. No cluster takes this one.
    if (!security->token_key.empty()) security->token_key.assign(security::kTokenKeyBytes, '\0');
    image.security = std::move(security);
  }
  for (const auto& topic : metadata.StoredTopics()) {
    // Open transactions end with the cluster, and their producers begin again.
    if (topic->kind != TopicKind::kTransactions) image.PutTopic(Unplaced(*topic));
  }
  return record::EncodeMetadata(image);
}

bool HasRecordTopics(const ClusterMetadata& metadata) {
  for (const auto& [name, topic] : metadata.topics) {
    if (topic->kind == TopicKind::kRecords) return true;
  }
  return !metadata.trash.empty();
}

Status CheckMayRestore(const ClusterMetadata& metadata) {
  for (const auto& topic : metadata.StoredTopics()) {
    if (topic->kind != TopicKind::kRecords) continue;
    return Error{ErrorCode::kFailedPrecondition,
                 "a restore needs a cluster without topics, and this one has '" + topic->name +
                     "'" + (topic->deleted_at_ms ? " in its trash" : "") +
                     "; use a new cluster, or delete and purge its topics"};
  }
  return {};
}

bool IsSameRestore(const ClusterMetadata& metadata, const BackupState& wanted) {
  const BackupState* present = metadata.backup.get();
  return present != nullptr && present->restore && wanted.restore && present->id == wanted.id &&
         present->restore->source_generation == wanted.restore->source_generation &&
         present->restore->until_ms == wanted.restore->until_ms && HasRecordTopics(metadata);
}

int32_t RestoredReplicasOf(const ClusterMetadata& metadata, const TopicInfo& topic) {
  if (topic.kind != TopicKind::kRecords || topic.awaits_third_node) {
    return DefaultReplicasOf(metadata);
  }
  return std::clamp(CountStayingNodes(metadata), 1, std::max(topic.replication_factor, 1));
}

Result<BackupChange> PlanBackupChange(const ClusterMetadata& metadata,
                                      const std::vector<Candidate>& candidates, BackupChange change,
                                      size_t shards) {
  if (change.kind != Kind::kRestore) return change;
  if (IsSameRestore(metadata, change.state)) {
    change.image.clear();
    return change;
  }
  TRY(CheckMayRestore(metadata));
  TRY_ASSIGN(ClusterMetadata image, record::DecodeMetadata(change.image));
  ClusterMetadata placed;  // what placement takes into account
  placed.nodes = metadata.nodes;
  for (const auto& topic : image.StoredTopics()) {
    const std::shared_ptr<TopicInfo> restored = Unplaced(*topic);
    restored->replication_factor = RestoredReplicasOf(metadata, *topic);
    const bool wants_three = topic->kind != TopicKind::kRecords || topic->awaits_third_node ||
                             topic->replication_factor >= kUsualReplicas;
    restored->awaits_third_node =
        wants_three && AwaitsThirdNode(metadata, restored->replication_factor);
    TRY_ASSIGN(Assignment assignment,
               PlaceOnCandidates(placed, candidates, static_cast<int32_t>(topic->partitions.size()),
                                 restored->replication_factor));
    SpreadLeadersOverShards(shards, &assignment);
    for (PartitionInfo& partition : restored->partitions) {
      partition.replicas = assignment.at(static_cast<size_t>(partition.partition));
      partition.first_voters = partition.replicas;
    }
    placed.PutTopic(restored);
    image.PutTopic(restored);
  }
  image.feature_level = std::max(image.feature_level, metadata.feature_level);
  change.image = record::EncodeMetadata(image).ToString();
  return change;
}

Status ApplyBackupChange(const BackupChange& change, ClusterMetadata* metadata) {
  TRY_ASSIGN(const BackupState state, Changed(change, metadata));
  metadata->backup = std::make_shared<const BackupState>(state);
  return {};
}

}  // namespace jangada::server
