// The index and the totals of ClusterMetadata follow its topics.
#include "server/cluster/cluster_metadata.h"

#include <gtest/gtest.h>

#include "server/cluster/partition_leaders.h"

namespace jangada::server {
namespace {

void Grow(TopicInfo* topic, uint64_t by, ClusterMetadata* metadata) {
  for (; by > 0; --by) {
    topic->partitions.push_back(
        {.group = GroupId(metadata->next_group++), .replicas = {NodeId(1), NodeId(2)}});
  }
}

void Create(const std::string& name, uint64_t partitions, ClusterMetadata* metadata) {
  Random random(metadata->next_group);
  TopicInfo topic{.name = name, .id = Uuid::Make(random), .replication_factor = 2};
  Grow(&topic, partitions, metadata);
  metadata->PutTopic(std::make_shared<TopicInfo>(topic));
}

void ExpectAsRecounted(const ClusterMetadata& metadata) {
  PartitionTotals totals;
  for (const auto& topic : metadata.StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      ++(topic->deleted_at_ms ? totals.in_trash : totals.live);
      if (partition.replicas.size() < 2) ++totals.short_of_replicas;
      if (!topic->deleted_at_ms) ++totals.by_replicas[partition.replicas];
      ASSERT_EQ(metadata.FindGroup(partition.group), &partition);
    }
  }
  size_t found = 0;
  for (uint64_t id = 0; id <= metadata.next_group; ++id) {
    if (metadata.FindTopicOfGroup(GroupId(id))) ++found;
  }
  EXPECT_EQ(found, totals.live + totals.in_trash);
  EXPECT_EQ(metadata.StoredGroups().size(), found);
  EXPECT_EQ(metadata.partitions.live, totals.live);
  EXPECT_EQ(metadata.partitions.in_trash, totals.in_trash);
  EXPECT_EQ(metadata.partitions.short_of_replicas, totals.short_of_replicas);
  EXPECT_TRUE(std::ranges::equal(metadata.partitions.by_replicas, totals.by_replicas));
}

TEST(ClusterMetadataTest, IndexAndTotalsFollowEveryChangeAndOlderVersionsStay) {
  Random random(1);
  ClusterMetadata metadata;
  for (int step = 0; step < 300; ++step) {
    const ClusterMetadata before = metadata;
    if (step % 2 == 0 || metadata.topics.empty()) Create(std::to_string(step), 3, &metadata);
    const auto all = metadata.StoredTopics();
    const auto old = all[random.Below(all.size())];
    TopicInfo next = *old;
    const uint64_t what = random.Below(4);
    if (what == 0) Grow(&next, 2, &metadata);
    if (what == 1) next.partitions[random.Below(3)].replicas = {NodeId(1 + step % 3)};
    if (what == 2) next.deleted_at_ms = old->deleted_at_ms ? std::nullopt : std::optional(step);
    if (what >= 2) metadata.EraseTopic(old);
    if (what <= 2) metadata.PutTopic(std::make_shared<TopicInfo>(next));
    ExpectAsRecounted(metadata);
    ExpectAsRecounted(before);
  }
}

TEST(ClusterMetadataTest, ANewVersionCopiesNothingForEachPartitionOrTopic) {
  ClusterMetadata before;
  for (int i = 0; i < 5'000; ++i) Create(std::to_string(i), 2, &before);
  EXPECT_EQ(before.group_ranges.size(), before.topics.size());
  const auto references = [&before] {
    int64_t sum = 0;
    for (const auto& [name, topic] : before.topics) sum += topic.use_count();
    return sum;
  };
  const int64_t unshared = references();
  ClusterMetadata next = before;
  EXPECT_EQ(references(), unshared);
  Create("one more", 2, &next);
  EXPECT_LE(references() - unshared, 2 * int64_t{decltype(next.topics)::kMaxChunk});
}

TEST(ClusterMetadataTest, AGroupInTwoTopicsIsNoticed) {
  ClusterMetadata metadata;
  Create("a", 5, &metadata);
  EXPECT_TRUE(metadata.HasDistinctGroups());
  metadata.next_group = 2;
  Create("b", 2, &metadata);
  EXPECT_FALSE(metadata.HasDistinctGroups());
}

TEST(ClusterMetadataTest, LeadersOfDeletedGroupsAreForgottenAlsoAfterLateNews) {
  ClusterMetadata metadata;
  Create("kept", 1, &metadata);
  ++metadata.next_group;  // group 2 was deleted, group 3 is not known yet
  PartitionLeaders leaders;
  for (int round = 0; round < 2; ++round) {
    for (uint64_t id = 0; id <= 3; ++id) leaders.Learn(LeaderHint{GroupId(id), NodeId(1), 1});
    leaders.EraseDeleted(metadata);
    for (uint64_t id = 0; id <= 3; ++id) EXPECT_EQ(leaders.Find(GroupId(id)).has_value(), id != 2);
  }
}

}  // namespace
}  // namespace jangada::server
