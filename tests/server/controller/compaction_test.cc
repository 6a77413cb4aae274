// Which topics compact: those that got the policy while the cluster knew compaction, and those
// whose operator said so.
#include <optional>
#include <string>

#include "fakes.h"
#include "gtest/gtest.h"
#include "server/controller/apply_record.h"

namespace jangada::server {
namespace {

class CompactingTopicsTest : public ::testing::Test {
 protected:
  CompactingTopicsTest() {
    MustApply(record::SetFeatureLevel{kCompactionFeatureLevel - 1}, &metadata_);
  }

  void Finalize() { MustApply(record::SetFeatureLevel{kFloorFeatureLevel}, &metadata_); }
  void Create(const std::string& name, const std::string& policy,
              TopicKind kind = TopicKind::kRecords) {
    record::CreateTopic create = MakeTopic(name, {Nodes({1})});
    create.kind = kind;
    create.configs["cleanup.policy"] = policy;
    MustApply(create, &metadata_);
  }
  void SetPolicy(const std::string& name, const std::optional<std::string>& policy) {
    MustApply(record::AlterTopicConfigs{name, IdOf(name), {{"cleanup.policy", policy}}},
              &metadata_);
  }
  bool Start(const std::string& name) {
    return ApplyRecord(record::StartCompaction{name, IdOf(name)}, &metadata_).ok();
  }
  Uuid IdOf(const std::string& name) const { return metadata_.FindTopic(name)->id; }

  /// As a node sees it that starts from a checkpoint.
  std::string StateOf(const std::string& name) const {
    const auto topic =
        record::DecodeMetadata(record::EncodeMetadata(metadata_).view())->FindTopic(name);
    if (AwaitsCompaction(*topic)) return "awaits";
    return topic->compacts ? "compacts" : "no";
  }

  ClusterMetadata metadata_ = MakeCluster({1});
};

TEST_F(CompactingTopicsTest, ANewTopicCompactsIfItsPolicySaysSo) {
  Finalize();
  Create("state", "compact");
  Create("windows", " delete , compact");
  Create("events", "delete");
  Create("archive", "");
  EXPECT_EQ(StateOf("state"), "compacts");
  EXPECT_EQ(StateOf("windows"), "compacts");
  EXPECT_EQ(StateOf("events"), "no");
  EXPECT_EQ(StateOf("archive"), "no");
  EXPECT_FALSE(Start("events"));
}

TEST_F(CompactingTopicsTest, AnUpgradeStartsNothing) {
  Create("created", "compact");
  Create("altered", "delete");
  SetPolicy("altered", "compact,delete");
  EXPECT_FALSE(Start("created"));
  Finalize();
  EXPECT_EQ(StateOf("created"), "awaits");
  EXPECT_EQ(StateOf("altered"), "awaits");
  EXPECT_TRUE(Start("created"));
  EXPECT_EQ(StateOf("created"), "compacts");
  EXPECT_EQ(StateOf("altered"), "awaits");
}

TEST_F(CompactingTopicsTest, OnlyAnotherPolicyIsAChange) {
  Create("t", "compact,delete");
  Finalize();
  for (const char* same : {"compact,delete", "delete,compact", " compact, delete\n"}) {
    SetPolicy("t", same);
    EXPECT_EQ(StateOf("t"), "awaits") << same;
  }
  MustApply(record::AlterTopicConfigs{"t", IdOf("t"), {{"segment.ms", "5"}}}, &metadata_);
  EXPECT_EQ(StateOf("t"), "awaits");
  for (const char* policy : {"compact", "compact", "compact,delete"}) {
    SetPolicy("t", policy);
    EXPECT_EQ(StateOf("t"), "compacts") << policy;
  }
  SetPolicy("t", std::nullopt);
  EXPECT_EQ(StateOf("t"), "no");
}

TEST_F(CompactingTopicsTest, ATopicComesBackFromTheTrashAsItWas) {
  Create("old", "compact");
  Finalize();
  Create("new", "compact");
  for (const std::string name : {"old", "new"}) {
    const Uuid id = IdOf(name);
    MustApply(record::TrashTopic{name, id, 1}, &metadata_);
    metadata_ = record::DecodeMetadata(record::EncodeMetadata(metadata_).view()).value();
    MustApply(record::UndeleteTopic{id, name + "-again"}, &metadata_);
  }
  EXPECT_EQ(StateOf("old-again"), "awaits");
  EXPECT_EQ(StateOf("new-again"), "compacts");
}

TEST_F(CompactingTopicsTest, AnInternalTopicNeverDoes) {
  Finalize();
  Create(kGroupsTopic, "delete", TopicKind::kGroups);
  SetPolicy(kGroupsTopic, "compact");
  EXPECT_FALSE(Start(kGroupsTopic));
  EXPECT_EQ(StateOf(kGroupsTopic), "no");
}

}  // namespace
}  // namespace jangada::server
