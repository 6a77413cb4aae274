// Feature levels: no record that an older program could not read gets into the log of a cluster
// whose nodes may go back to it, and whoever adds a field without naming its level is caught here.
#include "server/cluster/feature_level.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <map>

#include "fakes.h"
#include "gtest/gtest.h"
#include "jangada/v1/controller_records.pb.h"
#include "server/controller/records.h"
#include "server/controller/upgrade.h"

namespace jangada::server {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::FileDescriptor;

/// The highest field number of each message at the floor, or when it came as the value of a new
/// field.
const std::map<std::string, int>& FirstFields() {
  static const std::map<std::string, int> numbers = {
      {"Uuid", 1},
      {"Endpoint", 2},
      {"FounderDisk", 3},
      {"NodeInfo", 11},
      {"Replicas", 1},
      {"ScramCredential", 5},
      {"User", 2},
      {"Acl", 8},
      {"Quota", 4},
      {"Requester", 6},
      {"Queue", 6},
      {"Mirror", 4},
      {"Backup", 7},
      {"ChangeBackup", 4},
      {"Command", 34},
      {"FoundCluster", 2},
      {"RestoreCluster", 1},
      {"RegisterNode", 1},
      {"AdmitNode", 1},
      {"RemoveNode", 3},
      {"ForgetNode", 1},
      {"CreateTopic", 7},
      {"DeleteTopic", 2},
      {"AddPartitions", 4},
      {"ConfigChange", 3},
      {"AlterTopicConfigs", 3},
      {"StartCompaction", 2},
      {"SetMirror", 3},
      {"ReplicaChange", 7},
      {"ChangeReplicas", 1},
      {"SettleReplicas", 2},
      {"AllotProducerIds", 1},
      {"SetFeatureLevel", 2},
      {"TrashTopic", 3},
      {"UndeleteTopic", 2},
      {"PurgeTopics", 1},
      {"AlterClusterConfigs", 1},
      {"AlterUser", 4},
      {"AlterAcls", 2},
      {"AlterQueue", 9},
      {"AlterQuotas", 1},
      {"Partition", 7},
      {"Topic", 8},
      {"TrashedTopic", 2},
      {"Security", 4},
      {"Image", 18},
  };
  return numbers;
}

TEST(FeatureLevel, EveryFieldThatCameLaterHasOne) {
  const FileDescriptor& file = *v1::controller::Command::descriptor()->file();
  for (int i = 0; i < file.message_type_count(); ++i) {
    const Descriptor& message = *file.message_type(i);
    const auto first = FirstFields().find(std::string(message.name()));
    ASSERT_NE(first, FirstFields().end()) << "add the new message " << message.name() << " above";
    for (int j = 0; j < message.field_count(); ++j) {
      const FieldDescriptor& field = *message.field(j);
      if (field.number() <= first->second) continue;
      EXPECT_GT(LevelOfField(field.full_name(), 0), kFloorFeatureLevel)
          << "name the level of " << field.full_name() << " in server/cluster/feature_level.h";
    }
  }
}

TEST(FeatureLevel, EveryFieldWithALevelIsThere) {
  const FileDescriptor& file = *v1::controller::Command::descriptor()->file();
  for (const NewField& field : kNewFields) {
    EXPECT_NE(file.pool()->FindFieldByName(std::string(field.field)), nullptr) << field.field;
    EXPECT_LE(field.level, kNewestFeatureLevel);
    EXPECT_GT(field.level, kFloorFeatureLevel) << "every node knows " << field.field;
  }
}

/// A kind of topic that the last release runs as what it is not.
TEST(FeatureLevel, EveryLaterKindOfTopicHasOne) {
  for (uint32_t kind = static_cast<uint32_t>(TopicKind::kTransactions) + 1; kind < 256; ++kind) {
    record::CreateTopic create = MakeTopic("t", {Nodes({1})});
    create.kind = static_cast<TopicKind>(kind);
    if (!record::DecodeCommand(record::EncodeCommand({1, create}).view()).ok()) continue;
    for (const char* message : {"CreateTopic", "Topic"}) {
      const std::string field = "jangada.v1.controller." + std::string(message) + ".kind";
      EXPECT_GT(LevelOfField(field, kind), kFloorFeatureLevel) << field << " = " << kind;
    }
  }
}

TEST(FeatureLevel, QuotasStandInCheckpoints) {
  const record::AlterQuotas set{
      {{{"alice", ""}, 5, 6}, {.entity = {.client_id = "a"}, .fetch = 7}}};
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(set, &metadata);
  const ClusterMetadata back =
      record::DecodeMetadata(record::EncodeMetadata(metadata).view()).value();
  EXPECT_EQ(quotas::OrEmpty(back.quotas).rates.size(), 2u);
  EXPECT_TRUE(quotas::OrEmpty(back.quotas).rates == metadata.quotas->rates);
}

TEST(FeatureLevel, WhatIsAboveTheClustersLevelIsRefusedWithWhatToDo) {
  record::CreateTopic create = MakeTopic("t", {Nodes({1})});
  create.awaits_third_node = true;
  const Result<Bytes> refused = record::EncodeFor(kGrowingReplicasFeatureLevel - 1, {1, create});
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::kFailedPrecondition);
  EXPECT_NE(refused.error().message.find("jangada cluster finalize-upgrade"), std::string::npos);
  EXPECT_TRUE(record::EncodeFor(kGrowingReplicasFeatureLevel, {1, create}).ok());
}

/// The last release takes a record for damaged if its version is below the level of its fields.
TEST(FeatureLevel, RecordsHaveTheFloorAsTheirVersionAndOlderOnesAreStillRead) {
  using std::string_literals::operator""s;
  const record::Command admit{1, record::AdmitNode{NodeId(4)}};
  // Behind the version: the request's id, and field 12 with field 1.
  const std::string rest = "\x11\x01\0\0\0\0\0\0\0\x62\x02\x08\x04"s;
  for (uint32_t level = kFloorFeatureLevel; level <= kNewestFeatureLevel; ++level) {
    EXPECT_EQ(record::EncodeFor(level, admit)->view(),
              std::string({8, static_cast<char>(kFloorFeatureLevel)}) + rest);
  }
  EXPECT_FALSE(record::EncodeFor(kFloorFeatureLevel - 1, admit).ok());
  EXPECT_EQ(record::DecodeCommand("\x08\x01" + rest).value(), admit);
}

TEST(FeatureLevel, ARecordThatRaisesTheLevelIsKnownByProgramsOfThatLevelOnly) {
  const record::Command raise{1, record::SetFeatureLevel{kNewestFeatureLevel}};
  const Result<Bytes> bytes = record::EncodeFor(kFirstFeatureLevel, raise);
  ASSERT_TRUE(bytes.ok()) << bytes.error();
  // An older program compares this number with its own, and says both.
  EXPECT_EQ(bytes->view().substr(0, 2), std::string({8, static_cast<char>(kNewestFeatureLevel)}));
  EXPECT_EQ(record::DecodeCommand(bytes->view()).value(), raise);

  const record::Command newer{1, record::SetFeatureLevel{kNewestFeatureLevel + 1}};
  const auto unknown = record::DecodeCommand(record::EncodeFor(1, newer)->view());
  ASSERT_FALSE(unknown.ok());
  EXPECT_EQ(unknown.error().code, ErrorCode::kUnsupportedVersion);
}

TEST(FeatureLevel, TheClustersLevelNeverFallsAndStandsInItsCheckpoints) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  EXPECT_EQ(record::EncodeMetadata(metadata).view().substr(0, 2), "\x08\x01");
  EXPECT_EQ(MustApply(record::SetFeatureLevel{kNewestFeatureLevel}, &metadata),
            kNewestFeatureLevel);
  EXPECT_EQ(MustApply(record::SetFeatureLevel{1}, &metadata), kNewestFeatureLevel);
  const Result<ClusterMetadata> back =
      record::DecodeMetadata(record::EncodeMetadata(metadata).view());
  ASSERT_TRUE(back.ok()) << back.error();
  EXPECT_EQ(back->feature_level, kNewestFeatureLevel);
}

// ---- whether an upgrade can be finalized ----

NodeView Lives(uint32_t level) {
  NodeView view{.live = true, .condition = {}};
  view.condition.feature_level = level;
  return view;
}

TEST(Upgrade, WaitsForEveryMemberAndNamesWhoIsInTheWay) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3, 4});
  MustApply(record::AdmitNode{NodeId(5)}, &metadata);  // never started: nothing to go back to
  MustApply(record::RemoveNode{NodeId(4)}, &metadata);
  std::map<NodeId, NodeView> nodes = {
      {NodeId(1), Lives(2)}, {NodeId(2), Lives(1)}, {NodeId(9), Lives(7)}};
  const UpgradeView upgrade = ExamineUpgrade(metadata, nodes);
  EXPECT_EQ(upgrade.feature_level, 1u);
  EXPECT_EQ(upgrade.next, 2u);
  for (const char* part :
       {"node 2 still runs an older version", "node 3 is down", "node 4 is being removed"}) {
    EXPECT_NE(upgrade.hindrance.find(part), std::string::npos) << upgrade.hindrance;
  }
  EXPECT_EQ(upgrade.hindrance.find("node 5"), std::string::npos) << upgrade.hindrance;
  for (const int id : {2, 3, 4}) nodes[NodeId(id)] = Lives(2);
  EXPECT_EQ(ExamineUpgrade(metadata, nodes).hindrance, "");
}

TEST(Upgrade, NothingWaitsWhereNoProgramKnowsMoreThanIsUsed) {
  ClusterMetadata metadata = MakeCluster({1});
  EXPECT_EQ(ExamineUpgrade(metadata, {{NodeId(1), Lives(1)}}).next, 0u);
  MustApply(record::SetFeatureLevel{2}, &metadata);
  EXPECT_EQ(ExamineUpgrade(metadata, {{NodeId(1), Lives(2)}}).next, 0u);
}

}  // namespace
}  // namespace jangada::server
