// What controllers write and ask: the records of group 0 and what they make of the cluster's
// metadata, the metadata in checkpoints and in a backup's images, and the requests of other nodes
// with their answers; what nodes ask each other before there is a cluster, and about partitions.

#include "base/check.h"
#include "base/compat/protobuf_log.h"
#include "base/random.h"
#include "server/broker/partition_calls.h"
#include "server/controller/apply_record.h"
#include "server/controller/bootstrap.h"
#include "server/controller/records.h"
#include "server/controller/requests.h"
#include "server/security/security_state.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

using server::ClusterMetadata;
namespace record = server::record;
namespace request = server::request;

/// protobuf writes a line about every text that is not UTF-8.
[[maybe_unused]] const bool kQuiet = [] {
  compat::SilenceProtobuf();
  return true;
}();

enum Kind : uint8_t { kCommands, kMetadata, kRequest, kAnswer, kBootstrap, kPartition, kKinds };

/// Every group of metadata has its partition, and the bytes of the metadata give it back.
void CheckMetadata(const ClusterMetadata& metadata) {
  for (const GroupId group : metadata.StoredGroups()) {
    const server::PartitionInfo* partition = metadata.FindGroup(group);
    CHECK(partition != nullptr);
    CHECK(partition->group == group);
  }
  const Bytes bytes = record::EncodeMetadata(metadata);
  const auto back = record::DecodeMetadata(bytes.view());
  CHECK(back.ok());
  CHECK(back->StoredGroups() == metadata.StoredGroups() && back->nodes == metadata.nodes);
  CHECK_EQ(back->topics.size(), metadata.topics.size());
  CHECK_EQ(back->trash.size(), metadata.trash.size());
  CHECK(OrEmpty(back->security).acls->Find({}) == OrEmpty(metadata.security).acls->Find({}));
  CHECK_EQ(OrEmpty(back->security).users.size(), OrEmpty(metadata.security).users.size());
}

std::vector<NodeId> Nodes(std::initializer_list<int> ids) {
  std::vector<NodeId> nodes;
  for (const int id : ids) nodes.emplace_back(id);
  return nodes;
}

Uuid IdOf(uint64_t seed) {
  Random random(seed);
  return Uuid::Make(random);
}

std::vector<record::Body> Story() {
  std::vector<server::SeedDisk> seed_nodes;
  for (int id = 1; id <= 3; ++id) {
    seed_nodes.push_back({NodeId(id), {"h", 6092}, IdOf(static_cast<uint64_t>(id))});
  }
  record::CreateTopic create{.name = "t", .id = IdOf(9), .replication_factor = 2};
  create.assignment = {Nodes({1, 2}), Nodes({2, 3})};
  create.configs = {{"retention.ms", "1000"}};
  server::NodeInfo node{.id = NodeId(1), .disk_id = IdOf(1), .rack = "r", .peer = {"h", 6092}};
  const std::string key(32, 'k');
  const server::security::UserChange user{
      .name = "alice", .set = {{.salt = "s", .stored_key = key, .server_key = key}}};
  const server::security::Acl acl{.resource_name = "t", .principal = "User:alice", .host = "::1"};
  return {
      record::FoundCluster{IdOf(7), seed_nodes},
      record::RegisterNode{node},
      record::AdmitNode{NodeId(4)},
      create,
      record::AddPartitions{"t", IdOf(9), 2, {Nodes({3, 1})}},
      record::AlterTopicConfigs{"t", IdOf(9), {{"retention.ms", std::nullopt}}},
      record::ChangeReplicas{{{GroupId(1), 1, Nodes({2, 3})}}},
      record::SettleReplicas{GroupId(1), 2},
      record::AllotProducerIds{1000},
      record::RemoveNode{NodeId(4)},
      record::ForgetNode{NodeId(4)},
      record::DeleteTopic{"t", IdOf(9)},
      record::SetFeatureLevel{server::kNewestFeatureLevel},
      record::CreateTopic{.name = "u",
                          .id = IdOf(10),
                          .assignment = {Nodes({1})},
                          .configs = {{"cleanup.policy", "compact"}}},
      record::StartCompaction{"u", IdOf(10)},
      record::RestoreCluster{IdOf(11)},
      record::TrashTopic{"u", IdOf(10), 1},
      record::UndeleteTopic{IdOf(10), "v"},
      record::TrashTopic{"v", IdOf(10), 2},
      record::AlterClusterConfigs{{{"log.level", "warn"}}},
      record::AlterUser{user, key},
      record::AlterAcls{{acl}, {acl}},
      record::AlterQuotas{{{.entity = {"alice", ""}, .produce = 1000, .fetch = 0}}},
      record::CreateTopic{.name = "jobs", .id = IdOf(12), .assignment = {Nodes({1})}},
      record::AlterQueue{{.name = "q", .topics = {"jobs"}}},
      record::ChangeBackup{{.kind = server::BackupChange::Kind::kBegin, .state = {.id = IdOf(11)}}},
      record::PurgeTopics{{IdOf(10)}}};
}

const ClusterMetadata& SomeMetadata() {
  static const ClusterMetadata metadata = [] {
    ClusterMetadata made;
    const std::vector<record::Body> story = Story();
    for (size_t i = 0; i + 1 < story.size(); ++i) (void)ApplyRecord(story[i], &made);
    return made;
  }();
  return metadata;
}

/// Commands, each after a byte with its length, applied one after the other.
void ApplyCommands(Input input) {
  ClusterMetadata metadata = input.Byte() % 2 == 0 ? ClusterMetadata() : SomeMetadata();
  while (!input.AtEnd()) {
    const size_t high = input.Byte();
    const size_t size = high << 8 | input.Byte();
    const auto command = record::DecodeCommand(input.Take(size));
    if (!command.ok()) continue;
    const Bytes bytes = record::EncodeCommand(*command);
    CHECK(record::DecodeCommand(bytes.view()).value() == *command);
    (void)ApplyRecord(command->body, &metadata);
    ++metadata.version;
  }
  CheckMetadata(metadata);
}

std::string WithSize(const Bytes& command) {
  std::string out{static_cast<char>(command.size() >> 8), static_cast<char>(command.size())};
  return out + command.ToString();
}

void Found(std::string_view bytes) {
  if (const auto disks = server::DecodeBootstrap(bytes); disks.ok()) {
    CHECK(server::DecodeBootstrap(server::EncodeBootstrap(*disks)).ok());
  }
  if (const auto answer = server::DecodeProbeAnswer(bytes); answer.ok()) {
    CHECK(server::DecodeProbeAnswer(server::EncodeProbeAnswer(*answer).view()).ok());
  }
  const auto question = server::DecodeProbeQuestion(bytes);
  if (!question.ok()) return;
  CHECK(server::DecodeProbeQuestion(server::EncodeProbeQuestion(*question).view()).ok());
  (void)server::AnswerProbe({}, question->seed_nodes, &SomeMetadata(), *question);
}

void AskOfPartition(std::string_view bytes) {
  namespace calls = server::peer_calls;
  const Bytes payload = Bytes::Copy(bytes);
  (void)calls::DecodeQuestion({"partition.ask", payload});
  (void)calls::HandOverAnswer(payload);
  const auto view = calls::InspectAnswer(payload);
  if (view.ok()) CHECK(calls::InspectAnswer(calls::EncodeAnswer(view)).ok());
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  const uint8_t kind = input.Byte() % kKinds;
  if (kind == kCommands) return ApplyCommands(input);
  const std::string_view rest = input.Rest();
  if (kind == kBootstrap) return Found(rest);
  if (kind == kPartition) return AskOfPartition(rest);
  if (kind == kMetadata) {
    if (const auto metadata = record::DecodeMetadata(rest); metadata.ok()) CheckMetadata(*metadata);
  } else if (kind == kRequest) {
    const auto asked = request::DecodeRequest(rest);
    if (!asked.ok()) return;
    (void)request::IsRepeatable(*asked);
    CHECK(request::DecodeRequest(request::EncodeRequest(*asked).view()).ok());
  } else {
    const auto answer = request::DecodeAnswer(rest);
    if (answer.ok()) CHECK(request::DecodeAnswer(request::EncodeAnswer(*answer).view()).ok());
  }
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  std::string all;
  for (const record::Body& body : Story()) {
    const std::string command = WithSize(record::EncodeCommand({.request = 5, .body = body}));
    all += command;
    seeds.push_back(Seed(kCommands, Seed(1, command)));
  }
  seeds.push_back(Seed(kCommands, Seed(0, all)));
  seeds.push_back(Seed(kMetadata, record::EncodeMetadata(SomeMetadata()).view()));
  const auto add = [&seeds](const request::Request& asked) {
    seeds.push_back(Seed(kRequest, request::EncodeRequest(asked).view()));
  };
  add(request::CreateTopic{});
  add(request::DeleteTopic{});
  add(request::CreatePartitions{});
  add(request::AlterTopicConfigs{});
  add(request::AllotProducerIds{});
  add(request::MovePartition{});
  add(request::AddNode{});
  add(request::RemoveNode{});
  add(request::RegisterNode{});
  add(request::SettleReplicas{});
  add(request::FinalizeUpgrade{});
  add(request::EraseTopic{});
  add(request::UndeleteTopic{});
  add(request::PurgeTopic{});
  add(request::StartCompaction{});
  add(request::AlterClusterConfigs{});
  add(request::AlterUser{{}, {.name = "alice", .set = {{.salt = "s"}}}, "key"});
  add(request::AlterAcls{{}, {{.resource_name = "t"}}, {}});
  add(request::AlterQuotas{{}, {{.entity = {"alice", ""}, .produce = 1000}}});
  seeds.push_back(Seed(kAnswer, request::EncodeAnswer(request::Refusal({})).view()));
  seeds.push_back(Seed(kAnswer, request::EncodeAnswer({.value = 7, .version = 3}).view()));
  const std::vector<server::SeedDisk> seed_nodes = {{NodeId(1), {"h", 6092}, IdOf(1)}};
  seeds.push_back(Seed(kBootstrap, server::EncodeBootstrap(seed_nodes)));
  const std::vector<server::SeedNode> named = {{NodeId(1), {"h", 6092}}};
  seeds.push_back(
      Seed(kBootstrap, server::EncodeProbeQuestion({NodeId(1), IdOf(1), named}).view()));
  seeds.push_back(Seed(kBootstrap, server::EncodeProbeAnswer({.node = NodeId(1),
                                                              .disk_id = IdOf(1),
                                                              .seed_nodes = named,
                                                              .seed_disks = seed_nodes,
                                                              .cluster_id = IdOf(7)})
                                       .view()));
  namespace calls = server::peer_calls;
  const server::TopicPartition where{"t", 1};
  seeds.push_back(Seed(kPartition, calls::Inspect(where).payload.view()));
  seeds.push_back(Seed(kPartition, calls::HandOver(where, NodeId(2)).payload.view()));
  server::PartitionView view{
      .where = where, .desired_replicas = Nodes({1, 2}), .from_leader = true};
  view.replicas = {{.node = NodeId(1), .voter = true}, {.node = NodeId(2)}};
  seeds.push_back(
      Seed(kPartition, calls::EncodeAnswer(Result<server::PartitionView>(view)).view()));
  seeds.push_back(
      Seed(kPartition, calls::EncodeAnswer(Status(Error{ErrorCode::kNotLeader, "no"})).view()));
  return seeds;
}

}  // namespace jangada::fuzz
