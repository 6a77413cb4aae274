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

/// The highest field number of each message when the message came, which was with the first release
/// or as the value of a new field. Never changes but by new messages.
const std::map<std::string, int>& FirstFields() {
  static const std::map<std::string, int> numbers = {
      {"Uuid", 1},           {"Endpoint", 2},
      {"FounderDisk", 3},    {"NodeInfo", 9},
      {"Replicas", 1},       {"Command", 21},
      {"FoundCluster", 2},   {"RegisterNode", 1},
      {"AdmitNode", 1},      {"RemoveNode", 1},
      {"ForgetNode", 1},     {"CreateTopic", 6},
      {"DeleteTopic", 2},    {"AddPartitions", 4},
      {"ConfigChange", 3},   {"AlterTopicConfigs", 3},
      {"ReplicaChange", 5},  {"ChangeReplicas", 1},
      {"SettleReplicas", 2}, {"AllotProducerIds", 1},
      {"Partition", 6},      {"Topic", 6},
      {"Image", 10},         {"SetFeatureLevel", 1},
      {"TrashTopic", 3},     {"UndeleteTopic", 2},
      {"PurgeTopics", 1},    {"AlterClusterConfigs", 1},
      {"TrashedTopic", 2},   {"ScramCredential", 5},
      {"User", 2},           {"Acl", 7},
      {"AlterUser", 4},      {"AlterAcls", 2},
      {"Security", 4},       {"StartCompaction", 2},
      {"Quota", 4},          {"AlterQuotas", 1},
      {"RestoreCluster", 1}, {"Queue", 5},
      {"AlterQueue", 8},     {"Backup", 7},
      {"ChangeBackup", 4},   {"Requester", 6},
      {"Mirror", 4},         {"SetMirror", 3},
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
      EXPECT_GT(LevelOfField(field.full_name(), 0), kFirstFeatureLevel)
          << "name the level of " << field.full_name() << " in server/cluster/feature_level.h";
    }
  }
}

TEST(FeatureLevel, EveryFieldWithALevelIsThere) {
  const FileDescriptor& file = *v1::controller::Command::descriptor()->file();
  for (const NewField& field : kNewFields) {
    EXPECT_NE(file.pool()->FindFieldByName(std::string(field.field)), nullptr) << field.field;
    EXPECT_LE(field.level, kNewestFeatureLevel);
  }
}

/// A kind of topic that the first release runs as what it is not.
TEST(FeatureLevel, EveryLaterKindOfTopicHasOne) {
  for (uint32_t kind = static_cast<uint32_t>(TopicKind::kGroups) + 1; kind < 256; ++kind) {
    record::CreateTopic create = MakeTopic("t", {Nodes({1})});
    create.kind = static_cast<TopicKind>(kind);
    if (!record::DecodeCommand(record::EncodeCommand({1, create}).view()).ok()) continue;
    for (const char* message : {"CreateTopic", "Topic"}) {
      const std::string field = "jangada.v1.controller." + std::string(message) + ".kind";
      EXPECT_GT(LevelOfField(field, kind), kFirstFeatureLevel) << field << " = " << kind;
    }
  }
}

TEST(FeatureLevel, AReplicationFactorIsSetWithoutAMoveFromLevel6On) {
  const record::Command set{
      1, record::ChangeReplicas{
             {{.group = GroupId(1), .revision = 1, .replicas = Nodes({1}), .sets_factor = true}}}};
  EXPECT_FALSE(record::EncodeFor(5, set).ok());
  EXPECT_TRUE(record::DecodeCommand(record::EncodeFor(6, set).value().view()).value() == set);
}

TEST(FeatureLevel, QuotasAreKeptFromTheirLevelOnAndStandInCheckpoints) {
  const record::AlterQuotas set{
      {{{"alice", ""}, 5, 6}, {.entity = {.client_id = "a"}, .fetch = 7}}};
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(record::SetFeatureLevel{kQuotaFeatureLevel - 1}, &metadata);
  EXPECT_FALSE(record::EncodeFor(metadata.feature_level, {1, set}).ok());
  EXPECT_FALSE(ApplyRecord(set, &metadata).ok());
  MustApply(record::SetFeatureLevel{kQuotaFeatureLevel}, &metadata);
  MustApply(set, &metadata);
  const ClusterMetadata back =
      record::DecodeMetadata(record::EncodeMetadata(metadata).view()).value();
  EXPECT_EQ(quotas::OrEmpty(back.quotas).rates.size(), 2u);
  EXPECT_TRUE(quotas::OrEmpty(back.quotas).rates == metadata.quotas->rates);
}

TEST(FeatureLevel, WhatIsAboveTheClustersLevelIsRefusedWithWhatToDo) {
  const record::Command admit{1, record::AdmitNode{NodeId(4)}};
  const Result<Bytes> refused = record::EncodeFor(kFirstFeatureLevel - 1, admit);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::kFailedPrecondition);
  EXPECT_NE(refused.error().message.find("jangada cluster finalize-upgrade"), std::string::npos);
  EXPECT_TRUE(record::EncodeFor(kFirstFeatureLevel, admit).ok());
}

/// As the first release wrote it: the version, the request's id, and field 12 with field 1.
TEST(FeatureLevel, OldKindsOfRecordsKeepTheirBytesInAnyCluster) {
  using std::string_literals::operator""s;
  const std::string before = "\x08\x01\x11\x01\0\0\0\0\0\0\0\x62\x02\x08\x04"s;
  for (uint32_t level = kFirstFeatureLevel; level <= kNewestFeatureLevel; ++level) {
    EXPECT_EQ(record::EncodeFor(level, {1, record::AdmitNode{NodeId(4)}})->view(), before);
  }
}

TEST(FeatureLevel, ARecordThatRaisesTheLevelIsKnownByProgramsOfThatLevelOnly) {
  const record::Command raise{1, record::SetFeatureLevel{kNewestFeatureLevel}};
  const Result<Bytes> bytes = record::EncodeFor(kFirstFeatureLevel, raise);
  ASSERT_TRUE(bytes.ok()) << bytes.error();
  // The first release compares this number with its own, 1, and says both.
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
       {"node 2 still runs an older program", "node 3 is down", "node 4 is being removed"}) {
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
