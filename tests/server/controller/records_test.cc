// Records: every kind survives its bytes, and what a later version writes is refused, not guessed
// at.
#include "server/controller/records.h"

#include "base/coding.h"
#include "fakes.h"
#include "gtest/gtest.h"
#include "server/controller/bootstrap.h"
#include "server/security/security_state.h"

namespace jangada::server {
namespace {

/// One of each kind, with every field set.
std::vector<record::Body> EveryKind() {
  record::CreateTopic create = MakeTopic("orders", {Nodes({1, 2}), Nodes({2, 3})});
  create.configs = {{"retention.ms", "1000"}, {"retention.bytes", ""}};
  create.kind = TopicKind::kGroups;
  create.mirror = {.generation = 3, .source = {"kafka", MakeUuid(14)}, .first_term = 100'057};
  NodeInfo node = MakeNode(3, "rack-a");
  node.removing = true;
  node.kafka = {"h", 65535};
  node.http = {"::1", 1};
  const security::UserChange user{
      "alice",
      security::UserChange::Mode::kReplace,
      {{security::ScramMechanism::kSha512, 8192, "salt", "stored", "server"}},
      {security::ScramMechanism::kSha256}};
  const security::Acl acl{
      security::ResourceType::kGroup, security::PatternType::kPrefixed, "g", "User:alice", "::1",
      security::Operation::kRead,     security::Permission::kDeny};
  return {
      record::FoundCluster{MakeUuid(1), MakeSeedNodes({1, 2, 3})},
      record::RegisterNode{node},
      record::AdmitNode{NodeId(4)},
      record::RemoveNode{NodeId(5), {MakeUuid(5)}},
      record::ForgetNode{NodeId(6)},
      create,
      record::DeleteTopic{"orders", MakeUuid(2)},
      record::AddPartitions{"orders", MakeUuid(3), 2, {Nodes({3, 1})}},
      record::AlterTopicConfigs{"orders", MakeUuid(4), {{"a", "b"}, {"c", std::nullopt}}},
      record::ChangeReplicas{
          {{GroupId(9), 3, Nodes({2, 1})}, {GroupId(1), 1, Nodes({3}), true, true}}},
      record::SettleReplicas{GroupId(1ULL << 40), 12},
      record::AllotProducerIds{1000},
      record::SetFeatureLevel{kNewestFeatureLevel},
      record::TrashTopic{"orders", MakeUuid(6), 1234},
      record::UndeleteTopic{MakeUuid(7), "again"},
      record::PurgeTopics{{MakeUuid(8), MakeUuid(9)}},
      record::AlterClusterConfigs{{{"a", "b"}, {"c", std::nullopt}}},
      record::AlterUser{user, "key"},
      record::AlterAcls{{acl}, {acl, {}}},
      record::AlterQuotas{{{{"alice", ""}, 5, 0}, {.entity = {.client_id = "app"}, .fetch = 7}}},
      record::StartCompaction{"orders", MakeUuid(10)},
      record::RestoreCluster{MakeUuid(11)},
      record::AlterQueue{{QueueChange::Kind::kUnbind,
                          "q",
                          "User:alice",
                          {"orders"},
                          {{"a", "b"}, {"c", std::nullopt}},
                          12,
                          -2,
                          {"User:bob", "User:CN=bob", "10.0.0.1", {"Group:ops"}, true, true}}},
      record::ChangeBackup{
          {BackupChange::Kind::kRestore,
           {MakeUuid(12), 2, 1, true, 4, 3, RestoreState{1, 9, 8, 7, 20, 100, true, true, true}},
           "image",
           "key"}},
      record::SetMirror{"orders", MakeUuid(13), create.mirror}};
}

TEST(Records, EveryKindOfCommandSurvivesItsBytes) {
  const std::vector<record::Body> kinds = EveryKind();
  ASSERT_EQ(kinds.size(), std::variant_size_v<record::Body>);
  for (size_t i = 0; i < kinds.size(); ++i) {
    ASSERT_EQ(kinds[i].index(), i) << "a kind is missing from the list";
    const record::Command command{0xfedcba9876543210, kinds[i]};
    const Result<record::Command> back =
        record::DecodeCommand(record::EncodeCommand(command).view());
    ASSERT_TRUE(back.ok()) << back.error();
    EXPECT_EQ(*back, command) << "kind " << i;
  }
}

TEST(Records, OnlyAnAclThatWasSetAsARangeIsOneAfterACheckpoint) {
  const security::Acl old{.resource_name = "a", .principal = "User:a", .host = "10.0.0.0/8"};
  security::Acl renewed = old;
  renewed.resource_name = "b";
  renewed.set_as_range = true;
  const record::Command command{1, record::AlterAcls{{old, renewed}, {}}};
  ClusterMetadata metadata = MakeCluster({1});
  MustApply(record::DecodeCommand(record::EncodeCommand(command).view())->body, &metadata);
  const auto back = record::DecodeMetadata(record::EncodeMetadata(metadata).view());
  const std::vector<security::Acl> acls = back->security->acls->Find({});
  ASSERT_EQ(acls.size(), 2U);
  EXPECT_FALSE(acls[0].set_as_range);
  EXPECT_TRUE(acls[1].set_as_range);
}

TEST(Records, AChangeOfNoReplicasIsStillACommand) {
  const record::Command nothing{1, record::ChangeReplicas{}};
  const auto back = record::DecodeCommand(record::EncodeCommand(nothing).view());
  ASSERT_TRUE(back.ok()) << back.error();
  EXPECT_EQ(*back, nothing);
}

ClusterMetadata FullMetadata() {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  metadata.cluster_configs["x"] = "y";
  MustApply(record::AdmitNode{NodeId(4)}, &metadata);
  MustApply(MakeTopic("a", {Nodes({1, 2, 3}), Nodes({2, 3, 1})}), &metadata);
  MustApply(MakeTopic("b", {Nodes({3})}), &metadata);
  record::CreateTopic groups = MakeTopic("g", {Nodes({1})});
  groups.kind = TopicKind::kGroups;
  MustApply(groups, &metadata);
  MustApply(MakeTopic("gone", {Nodes({1})}), &metadata);
  MustApply(record::DeleteTopic{"gone", metadata.FindTopic("gone")->id}, &metadata);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({2, 3}), false, /*by_hand=*/true}}},
            &metadata);
  MustApply(record::AllotProducerIds{10}, &metadata);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  return metadata;
}

void ExpectEqualMetadata(const ClusterMetadata& a, const ClusterMetadata& b) {
  EXPECT_EQ(a.cluster_id, b.cluster_id);
  EXPECT_EQ(a.version, b.version);
  EXPECT_EQ(a.feature_level, b.feature_level);
  EXPECT_EQ(a.seed_nodes, b.seed_nodes);
  EXPECT_EQ(a.nodes, b.nodes);
  EXPECT_EQ(a.StoredGroups(), b.StoredGroups());
  EXPECT_EQ(a.deleted_topics, b.deleted_topics);
  EXPECT_EQ(a.next_group, b.next_group);
  EXPECT_EQ(a.next_producer_id, b.next_producer_id);
  EXPECT_EQ(a.cluster_configs, b.cluster_configs);
  ASSERT_EQ(a.topics.size(), b.topics.size());
  for (const auto& [name, topic] : a.topics) {
    ASSERT_TRUE(b.FindTopic(name));
    EXPECT_EQ(*topic, *b.FindTopic(name));
  }
}

TEST(Records, MetadataSurvivesItsBytes) {
  const ClusterMetadata metadata = FullMetadata();
  const Bytes bytes = record::EncodeMetadata(metadata);
  const Result<ClusterMetadata> back = record::DecodeMetadata(bytes.view());
  ASSERT_TRUE(back.ok()) << back.error();
  ExpectEqualMetadata(metadata, *back);
  EXPECT_EQ(record::EncodeMetadata(*back), bytes);
}

/// A field of protobuf's wire format: `number`, a varint.
std::string VarintField(int number, int value) {
  std::string bytes;
  AppendUnsignedVarint(&bytes, static_cast<uint64_t>(number) << 3);
  AppendUnsignedVarint(&bytes, static_cast<uint64_t>(value));
  return bytes;
}

TEST(Records, AVersionAboveOursIsRefusedWithASentence) {
  std::string bytes = record::EncodeCommand({1, record::AdmitNode{NodeId(4)}}).ToString();
  bytes += VarintField(1, 99);  // the last value of a field counts
  const Result<record::Command> command = record::DecodeCommand(bytes);
  ASSERT_FALSE(command.ok());
  EXPECT_EQ(command.error().code, ErrorCode::kUnsupportedVersion);
  EXPECT_NE(command.error().message.find("feature level 99"), std::string::npos) << command.error();

  const std::string metadata =
      record::EncodeMetadata(FullMetadata()).ToString() + VarintField(1, 99);
  ASSERT_FALSE(record::DecodeMetadata(metadata).ok());
  EXPECT_EQ(record::DecodeMetadata(metadata).error().code, ErrorCode::kUnsupportedVersion);
}

TEST(Records, AKindThatWeDoNotKnowIsRefused) {
  std::string unknown_kind = VarintField(1, 1);
  unknown_kind += "\xfa\x07";  // field 127, length-delimited
  unknown_kind.push_back('\0');
  const Result<record::Command> command = record::DecodeCommand(unknown_kind);
  ASSERT_FALSE(command.ok());
  EXPECT_EQ(command.error().code, ErrorCode::kUnsupportedVersion);
}

TEST(Records, AKindOfTopicThatWeDoNotKnowIsRefused) {
  record::CreateTopic create = MakeTopic("t", {Nodes({1})});
  create.kind = static_cast<TopicKind>(3);
  const auto command = record::DecodeCommand(record::EncodeCommand({1, create}).view());
  ASSERT_FALSE(command.ok());
  EXPECT_EQ(command.error().code, ErrorCode::kUnsupportedVersion);
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(create, &metadata);
  const auto decoded = record::DecodeMetadata(record::EncodeMetadata(metadata).view());
  ASSERT_FALSE(decoded.ok());
  EXPECT_EQ(decoded.error().code, ErrorCode::kUnsupportedVersion);
}

TEST(Records, RecordsTopicsAreWrittenAsBeforeThereWereKinds) {
  record::CreateTopic create = MakeTopic("t", {Nodes({1})});
  const std::string records = record::EncodeCommand({1, create}).ToString();
  create.kind = TopicKind::kGroups;
  EXPECT_EQ(record::EncodeCommand({1, create}).size(), records.size() + 2);  // one field more
}

TEST(Records, AFieldThatWeDoNotKnowIsRefusedAtAnyDepth) {
  std::string admit_with_more = VarintField(1, 4) + VarintField(9, 1);  // node, and a stranger
  std::string bytes = VarintField(1, 1);
  AppendUnsignedVarint(&bytes, (12 << 3) | 2);  // admit_node
  AppendSized(&bytes, admit_with_more);
  const Result<record::Command> command = record::DecodeCommand(bytes);
  ASSERT_FALSE(command.ok());
  EXPECT_EQ(command.error().code, ErrorCode::kUnsupportedVersion);
}

TEST(Records, TheStoredBootstrapSurvivesItsBytes) {
  const auto seed_nodes = MakeSeedNodes({1, 2, 3});
  const auto back = DecodeBootstrap(EncodeBootstrap(seed_nodes));
  ASSERT_TRUE(back.ok());
  EXPECT_EQ(*back, seed_nodes);
  EXPECT_TRUE(DecodeBootstrap(EncodeBootstrap({}))->empty());
  EXPECT_FALSE(DecodeBootstrap("\x07stranger").ok());
}

TEST(Records, BytesThatNoVersionWroteAreCorrupt) {
  const std::string good =
      record::EncodeCommand({1, record::DeleteTopic{"orders", MakeUuid(2)}}).ToString();
  for (const std::string& bad : {std::string(), std::string("\xff\xff\xff"), good.substr(0, 20)}) {
    const Result<record::Command> command = record::DecodeCommand(bad);
    ASSERT_FALSE(command.ok());
    EXPECT_EQ(command.error().code, ErrorCode::kDataCorrupt);
  }
}

}  // namespace
}  // namespace jangada::server
