// Changes of ClusterMetadata's topics, with the index and the totals that follow from them.
#include "server/cluster/cluster_metadata.h"

#include <utility>

#include "server/cluster/topic_config.h"

namespace jangada::server {
namespace {

using TopicPtr = std::shared_ptr<const TopicInfo>;

/// A topic has one range for its creation and at most one for each time that it grew.
std::vector<GroupRange> RangesOf(const TopicPtr& topic) {
  std::vector<GroupRange> ranges;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const GroupId group = topic->partitions[i].group;
    if (ranges.empty() || ranges.back().last.value() + 1 != group.value()) {
      ranges.push_back({.topic = topic, .first_partition = i, .first = group, .last = group});
    }
    ranges.back().last = group;
  }
  return ranges;
}

/// Adds `topic` to the totals (`sign` 1) or takes it out (-1). Replica sets that are the same in
/// `other`, its previous or next version, would cancel out and are skipped.
void Count(const TopicInfo& topic, const TopicInfo* other, int sign, PartitionTotals* totals) {
  const auto add = [sign](size_t& total) { total = sign > 0 ? total + 1 : total - 1; };
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const PartitionInfo& partition = topic.partitions[i];
    add(topic.deleted_at_ms ? totals->in_trash : totals->live);
    if (std::ssize(partition.replicas) < ReplicationFactorOf(topic, partition)) {
      add(totals->short_of_replicas);
    }
    const bool same = other != nullptr && i < other->partitions.size() &&
                      other->partitions[i].replicas == partition.replicas;
    if (same || topic.deleted_at_ms) continue;
    if ((totals->by_replicas[partition.replicas] += sign) == 0) {
      totals->by_replicas.erase(partition.replicas);
    }
  }
}

/// Either may be null.
void Reindex(const TopicPtr& before, const TopicPtr& now, ClusterMetadata* metadata) {
  if (before) {
    for (const GroupRange& range : RangesOf(before)) metadata->group_ranges.erase(range.last);
    Count(*before, now.get(), -1, &metadata->partitions);
  }
  if (now) {
    for (const GroupRange& range : RangesOf(now)) metadata->group_ranges[range.last] = range;
    Count(*now, before.get(), 1, &metadata->partitions);
  }
}

}  // namespace

bool AwaitsCompaction(const TopicInfo& topic) {
  return !topic.compacts && topic.kind == TopicKind::kRecords &&
         CleanupPolicyOf(topic.configs).compacts;
}

void ClusterMetadata::PutTopic(TopicPtr topic) {
  TopicPtr& place = topic->deleted_at_ms ? trash[topic->id] : topics[topic->name];
  const TopicPtr before = std::exchange(place, std::move(topic));
  Reindex(before, place, this);
}

void ClusterMetadata::EraseTopic(TopicPtr topic) {
  if (topic->deleted_at_ms) {
    trash.erase(topic->id);
  } else {
    topics.erase(topic->name);
  }
  Reindex(topic, nullptr, this);
}

std::vector<TopicPtr> ClusterMetadata::StoredTopics() const {
  std::vector<TopicPtr> stored;
  stored.reserve(topics.size() + trash.size());
  for (const auto& [name, topic] : topics) stored.push_back(topic);
  for (const auto& [id, topic] : trash) stored.push_back(topic);
  return stored;
}

std::vector<GroupId> ClusterMetadata::StoredGroups() const {
  std::vector<GroupId> groups;
  for (const auto& [last, range] : group_ranges) {
    for (uint64_t i = 0; i <= last.value() - range.first.value(); ++i) {
      groups.emplace_back(range.first.value() + i);
    }
  }
  return groups;
}

bool ClusterMetadata::HasDistinctGroups() const {
  for (const TopicPtr& topic : StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      if (FindGroup(partition.group) != &partition) return false;
    }
  }
  return true;
}

}  // namespace jangada::server
