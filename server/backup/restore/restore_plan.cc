#include "server/backup/restore/restore_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/backup/restore/plan_losses.h"
#include "server/cluster/queue_set.h"
#include "server/controller/backup_changes.h"
#include "server/security/security_state.h"

namespace jangada::server::backup {
namespace {

/// Far more elections than a group holds after its node's last tail.
constexpr uint64_t kTermsAhead = 100'000;
constexpr size_t kFaultsShown = 10;

const char* Describe(PartitionPoint::Lack lack) {
  switch (lack) {
    case PartitionPoint::Lack::kNothing: return "";
    case PartitionPoint::Lack::kNoTail: return "all records: none was uploaded yet";
    case PartitionPoint::Lack::kUploading: return "its later records: they were not uploaded yet";
    case PartitionPoint::Lack::kLostTail: return "its later records: a tail is missing or damaged";
    case PartitionPoint::Lack::kBehind: return "its later records: its uploads had stopped";
    case PartitionPoint::Lack::kNotUploaded:
      return "all records that were on the disks: remote.log.copy.disable is set";
  }
  return "";
}

/// A transaction that is open at the partition's end may have been committed: its producer gets the
/// answer before the markers are written.
bool MayLoseCommits(const PartitionPoint& partition) {
  return partition.stable_offset.has_value() || !partition.backup->dropped.empty();
}

/// The restore keeps every commit that was acknowledged before this date.
int64_t CommitsCompleteMs(const RestorePoint& point) {
  const std::vector<int64_t>& dropped_ms = point.transactions.dropped_ms;
  const int64_t known_ms = point.known.CommitsMs();
  return dropped_ms.empty() ? known_ms : std::min(known_ms, dropped_ms.front());
}

/// The date from which an operator replays. It is only reported, and changes no restore.
int64_t CompleteUntilMs(const RestorePoint& point) {
  const int64_t records_ms = std::min(
      {point.complete_ms, point.earliest_complete_ms, point.known.TopicsMs(point.image_ms)});
  const bool may_lose_commits = !point.transactions.dropped_ms.empty() ||
                                std::ranges::any_of(point.partitions, [](const auto& one) {
                                  return MayLoseCommits(one.second);
                                });
  return may_lose_commits ? std::min(records_ms, CommitsCompleteMs(point)) : records_ms;
}

void AddTopic(const RestorePoint& point, const TopicInfo& topic, const ClusterMetadata& metadata,
              v1::RestorePlan* plan) {
  v1::RestorePlan::Topic* to = plan->add_topics();
  to->set_name(topic.name);
  to->set_topic_id(topic.id.ToString());
  to->set_replication_factor(RestoredReplicasOf(metadata, topic));
  to->set_former_replication_factor(topic.replication_factor);
  to->set_compacted(topic.compacts);
  to->set_in_trash(topic.deleted_at_ms.has_value());
  for (const PartitionInfo& info : topic.partitions) {
    const PartitionPoint& partition = point.partitions.at(info.group);
    const PartitionBackup& backup = *partition.backup;
    v1::RestorePlan::Partition* line = to->add_partitions();
    line->set_partition(info.partition);
    line->set_log_start_offset(backup.log_start_offset);
    line->set_end_offset(backup.end_offset);
    line->set_complete_ms(MayLoseCommits(partition)
                              ? std::min(partition.complete_ms, CommitsCompleteMs(point))
                              : partition.complete_ms);
    line->set_missing(Describe(partition.lack));
    line->set_term(partition.term);
    to->set_bytes(to->bytes() + backup.chunks.index().Bytes(backup.log_start_offset) +
                  partition.piece_bytes);
  }
}

void AddCounts(const RestorePoint& point, v1::RestorePlan* plan) {
  const ClusterMetadata& image = point.image;
  // A group that is younger than the resume time is restored too.
  std::set<std::string> names;
  for (const auto* shards : {&point.offsets, &point.newest_offsets}) {
    for (const auto& [shard, groups] : *shards) {
      for (const auto& [name, group] : groups) {
        if (!group.offsets().empty()) names.insert(name);
      }
    }
  }
  plan->set_groups(static_cast<int32_t>(names.size()));
  if (image.queues) {
    plan->set_queues(static_cast<int32_t>(std::ranges::count_if(
        image.queues->by_name, [](const auto& one) { return one.second->exists; })));
  }
  plan->set_users(static_cast<int32_t>(OrEmpty(image.security).users.size()));
  plan->set_acls(static_cast<int32_t>(OrEmpty(image.security).acls->size()));
  plan->set_quotas(static_cast<int32_t>(quotas::OrEmpty(image.quotas).rates.size()));
}

/// The ACLs with that permission which `state` has and `other` lacks.
std::vector<security::Acl> AclsOnlyIn(const security::SecurityState& state,
                                      const security::SecurityState& other,
                                      security::Permission permission) {
  return state.acls->With({}, other.acls->Find({})).Find({.permission = permission});
}

}  // namespace

void AddRevokedAccess(const ClusterMetadata& image, const ClusterMetadata& own,
                      v1::RestorePlan* plan) {
  if (image.cluster_id != own.cluster_id) return;
  const security::SecurityState& backed_up = OrEmpty(image.security);
  const security::SecurityState& kept = OrEmpty(own.security);
  for (const auto& user : kept.users) {
    if (backed_up.users_revision <= kept.users_revision) break;  // the backup is not ahead
    const security::User* later = backed_up.FindUser(user->name);
    if (later == nullptr) {
      plan->add_revoked_access("the user '" + user->name + "' was deleted");
    } else if (*later != *user) {
      plan->add_revoked_access("the user '" + user->name + "' got a new password");
    }
  }
  // ACLs have no revision, so it is not known which side is the newer one.
  for (const security::Acl& acl : AclsOnlyIn(kept, backed_up, security::Permission::kAllow)) {
    plan->add_revoked_access("the backup lacks the ACL " + security::Describe(acl));
  }
  for (const security::Acl& acl : AclsOnlyIn(backed_up, kept, security::Permission::kDeny)) {
    plan->add_revoked_access("only the backup has the ACL " + security::Describe(acl));
  }
}

uint64_t FirstTermOf(const RestorePoint& point) { return point.max_term + kTermsAhead; }

void AddLostChunks(const v1::Verification& check, v1::RestorePlan* plan) {
  // A topic in the trash may have the name of another.
  std::map<std::pair<std::string, int32_t>, const v1::Verification::Fault*> first_lost;
  for (const v1::Verification::Fault& fault : check.faults()) {
    const std::optional<bucket::ParsedChunkKey> key = bucket::ParseChunkKey(fault.key());
    if (!key) continue;
    const v1::Verification::Fault*& first = first_lost[{key->topic.ToString(), key->partition}];
    if (first == nullptr || fault.base_offset() < first->base_offset()) first = &fault;
  }
  for (v1::RestorePlan::Topic& topic : *plan->mutable_topics()) {
    for (v1::RestorePlan::Partition& partition : *topic.mutable_partitions()) {
      const auto lost = first_lost.find({topic.topic_id(), partition.partition()});
      if (lost == first_lost.end()) continue;
      partition.set_missing("records from offset " + std::to_string(lost->second->base_offset()) +
                            ": a chunk " + lost->second->what() +
                            (partition.missing().empty() ? "" : "; " + partition.missing()));
      partition.set_may_tear(true);
    }
  }
  if (first_lost.empty()) return;
  plan->add_tears(
      "transactions with records in lost chunks are torn; `jangada bucket verify` lists "
      "those chunks");
}

v1::RestorePlan PlanOf(const RestorePoint& point, const ClusterMetadata& metadata,
                       const bucket::Tuning& tuning) {
  v1::RestorePlan plan;
  plan.set_backup_id(point.query.backup.ToString());
  plan.set_source_cluster_id(point.image.cluster_id.ToString());
  plan.set_generation(point.query.generation);
  plan.set_until_ms(std::max(point.newest_ms, point.image_ms));
  plan.set_complete_ms(CompleteUntilMs(point));
  plan.set_positions_ms(point.positions_ms);
  plan.set_repeats_from_ms(point.repeats_from_ms);
  plan.set_first_term(FirstTermOf(point));
  for (const auto& topic : point.image.StoredTopics()) {
    if (topic->kind == TopicKind::kRecords) AddTopic(point, *topic, metadata, &plan);
  }
  AddCounts(point, &plan);
  plan.set_aborted_transactions(static_cast<int32_t>(point.transactions.dropped_ms.size()));
  AddTears(point, &plan);
  AddRepeats(point, tuning, &plan);
  for (size_t i = 0; i < std::min(point.faults.size(), kFaultsShown); ++i) {
    plan.add_warnings("the object " + point.faults[i].key + " " + point.faults[i].what +
                      ", so records, positions or settings from its date on may be lost");
  }
  if (!point.unlisted_groups.empty()) {
    plan.add_warnings(
        "topics or partitions were created after the backup's last list of topics, and are left "
        "out with their records (partitions: " +
        std::to_string(point.unlisted_groups.size()) + ")");
  }
  if (const Status empty = CheckMayRestore(metadata); !empty.ok()) {
    plan.add_warnings(empty.error().message);
  }
  return plan;
}

}  // namespace jangada::server::backup
