#include "server/grpc/access/rpc_rules.h"

#include <string>
#include <unordered_map>

namespace jangada::server::grpc_api {
namespace {

using google::protobuf::Descriptor;
using security::Operation;
using security::ResourceType;
using enum security::Operation;
using enum Filter::How;

Need Cluster(Operation operation) { return {Need::On::kCluster, operation}; }
Need Topic(Operation operation, const char* field, const char* only_with = "") {
  return {Need::On::kNamed, operation, ResourceType::kTopic, field, only_with};
}
Need NewTopic(const char* field, const char* only_with = "") {
  return {Need::On::kNamedOrCluster, kCreate, ResourceType::kTopic, field, only_with};
}
Need AnyTopic(Operation operation) { return {Need::On::kAnyTopic, operation}; }
Need EveryTopic(Operation operation) { return {Need::On::kEveryTopic, operation}; }
Need Group(Operation operation, const char* field = "group") {
  return {Need::On::kNamed, operation, ResourceType::kGroup, field};
}
Need Id(Operation operation, const char* field = "transactional_id", const char* only_with = "") {
  return {Need::On::kNamed, operation, ResourceType::kTransactionalId, field, only_with};
}

Filter Topics(const char* field, Filter::How how = kDrop) {
  return {how, ResourceType::kTopic, field};
}
Filter Groups(const char* field, Filter::How how = kDrop) {
  return {how, ResourceType::kGroup, field};
}
Filter Ids(const char* field, Filter::How how = kDrop) {
  return {how, ResourceType::kTransactionalId, field};
}

// clang-format off
// {RPC, {what it needs}, {what its answer hides}, {the resource in the audit log}}
const RpcRule kRules[] = {
  {.rpc = "Auth.Login", .needs = {}, .before_login = true},
  {"Auth.WhoAmI", {}},

  {"Log.InitProducer", {AnyTopic(kWrite)}},
  {"Log.Produce", {Topic(kWrite, "topic"), Id(kWrite, "transactional_id", "transactional_id")}},
  {"Log.ProduceStream",
      {Topic(kWrite, "produce.topic"),
       Id(kWrite, "produce.transactional_id", "produce.transactional_id")}},
  {"Log.Consume", {Topic(kRead, "partitions.topic")}},
  {"Log.Fetch", {Topic(kRead, "topic")}},
  {"Log.ListOffsets", {Topic(kDescribe, "queries.topic")}},

  {"Admin.CreateTopic", {NewTopic("name")}, {}, {"topic", "name"}},
  {"Admin.DeleteTopic", {Topic(kDelete, "name")}, {}, {"topic", "name"}},
  {"Admin.ListTopics", {}, {Topics("topics.name")}},
  {"Admin.DescribeTopics", {Topic(kDescribe, "names")},
      {Topics("topics.name"), Topics("topics.name", kClearConfigs)}},
  {"Admin.AlterTopicConfigs", {Topic(kAlterConfigs, "topic")}, {}, {"topic", "topic"}},
  {"Admin.CreatePartitions", {Topic(kAlter, "topic")}, {}, {"topic", "topic"}},
  {"Admin.DescribeCluster", {}},
  {"Admin.DescribePartitions", {Topic(kDescribe, "partitions.topic"), Topic(kDescribe, "topics")},
      {Topics("partitions.topic"),
       Ids("partitions.holding_transaction.transactional_id", kClearId)}},
  {"Admin.TransferLeadership", {Cluster(kAlter), Topic(kDescribe, "topic")}, {},
      {"topic", "topic"}},
  {"Admin.MovePartition", {Cluster(kAlter), Topic(kDescribe, "topic")}, {}, {"topic", "topic"}},
  {"Admin.DeleteRecords", {Topic(kDelete, "topic")}, {}, {"topic", "topic"}},
  // Whoever may change the policy can start a compaction that way too.
  {"Admin.CompactTopic", {Topic(kAlterConfigs, "topic")}, {}, {"topic", "topic"}},
  {"Admin.AddNode", {Cluster(kAlter)}, {}, {"node", "node_id"}},
  {"Admin.RemoveNode", {Cluster(kAlter), EveryTopic(kDescribe)}, {}, {"node", "node_id"}},
  {"Admin.FinalizeUpgrade", {Cluster(kAlter)}, {}, {"cluster"}},
  {"Admin.GetLogLevel", {Cluster(kDescribeConfigs)}},
  {"Admin.SetLogLevel", {Cluster(kAlterConfigs)}, {}, {"config"}},
  {"Admin.DescribeConfig", {Cluster(kDescribeConfigs)}},

  {"ConsumerGroup.Join",
      {Group(kRead, "subscribe.group"), Topic(kDescribe, "subscribe.topics"),
       Topic(kRead, "commit.offsets.topic")},
      {Topics("assignment.partitions.topic"), Topics("assignment.kept.topic"),
       Topics("revoke.partitions.topic")}},
  {"ConsumerGroup.FindCoordinator", {Group(kDescribe)}},
  {"ConsumerGroup.ListGroups", {}, {Groups("groups.group", kDropUnlessCluster)}},
  {"ConsumerGroup.DescribeGroup", {Group(kDescribe)},
      {Topics("partitions.topic"), Topics("members.partitions.topic"),
       Topics("members.target_partitions.topic")}},
  {"ConsumerGroup.DeleteGroup", {Group(kDelete)}, {}, {"group", "group"}},
  {"ConsumerGroup.CommitOffsets", {Group(kRead), Topic(kRead, "offsets.topic")}, {},
      {"group", "group", /*routine=*/true}},
  {"ConsumerGroup.FetchOffsets", {Group(kDescribe), Topic(kDescribe, "partitions.topic")},
      {Topics("offsets.topic")}},

  {"Transactions.Init", {Id(kWrite)}},
  {"Transactions.CommitOffsets", {Id(kWrite), Group(kRead), Topic(kRead, "offsets.topic")}},
  {"Transactions.End", {Id(kWrite)}},
  {"Transactions.List", {},
      {Ids("transactions.transactional_id"), Topics("transactions.partitions.topic")}},
  {"Transactions.Describe", {Id(kDescribe)}, {Topics("partitions.topic")}},
  {"Transactions.Abort", {Cluster(kAlter)}, {}, {"transactional-id", "transactional_id"}},

  {"ClusterConfig.ListClusterConfig", {Cluster(kDescribeConfigs)}},
  {"ClusterConfig.AlterClusterConfig", {Cluster(kAlterConfigs)}, {}, {"config"}},

  // QuotaAdmin audits the changes itself.
  {"Quotas.ListQuotas", {Cluster(kDescribeConfigs)}},
  {"Quotas.AlterQuotas", {Cluster(kAlterConfigs)}},

  {"Trash.ListTrash", {}, {Topics("topics.name")}},
  // Under a new name the records come under other ACLs, so the caller must be able to read them.
  {"Trash.UndeleteTopic",
      {Topic(kDelete, "name"), NewTopic("name"), NewTopic("new_name", "new_name"),
       Topic(kRead, "name", "new_name")},
      {}, {"topic", "name"}},
  {"Trash.PurgeTopic", {Topic(kDelete, "name")}, {}, {"topic", "name"}},
  {"Trash.EraseTopic", {Topic(kDelete, "name")}, {}, {"topic", "name"}},

  // GetStatus builds its sentences from reports that are filtered as those of GetNodeReport.
  {"ClusterStatus.GetStatus", {Cluster(kDescribe)}, {Groups("groups.group")}},
  {"ClusterStatus.GetNodeReport", {Cluster(kDescribe)},
      {Groups("groups.group"), Topics("partitions.topic", kMaskTopic),
       Topics("losses.topic", kMaskTopic), Ids("transactions.transactional_id", kClearId),
       Topics("transactions.partitions.topic"), Topics("cleanings.topic", kMaskTopic),
       Topics("awaiting_compaction.topic")}},

  {"Maintenance.SetDrained", {Cluster(kAlter), EveryTopic(kDescribe)}, {}, {"node"}},
  {"Maintenance.CheckStop", {Cluster(kDescribe), EveryTopic(kDescribe)}},
  {"Maintenance.DescribeReplicas", {Cluster(kDescribe)}, {Topics("replicas.topic")}},
  {"Maintenance.LimitCopyRate", {Cluster(kAlter), Topic(kDescribe, "topic")}},
  {"Maintenance.Scrub", {Cluster(kAlter)}},
  {"Maintenance.Erase", {Cluster(kAlter), EveryTopic(kDescribe)}},

  {"Recovery.Survey", {Cluster(kClusterAction), EveryTopic(kDescribe)}},
  {"Recovery.ContinueAlone", {Cluster(kClusterAction), EveryTopic(kDescribe)}, {}, {"cluster"}},
  {"Recovery.AbortTransactions", {Cluster(kClusterAction), EveryTopic(kDescribe)}, {}, {"cluster"}},
  {"Recovery.CheckReplica", {Cluster(kClusterAction), EveryTopic(kDescribe)}},
  {"Recovery.GiveUpLost", {Cluster(kClusterAction), EveryTopic(kDescribe)}, {}, {"cluster"}},
  {"Recovery.PlaceReplicas", {Cluster(kClusterAction), EveryTopic(kDescribe)}, {}, {"cluster"}},

  // SecurityAdmin audits these changes itself, and leaves out the passwords.
  {"Security.ListUsers", {Cluster(kDescribe)}},
  {"Security.CreateUser", {Cluster(kAlter)}},
  {"Security.SetPassword", {Cluster(kAlter)}},
  {"Security.DeleteUser", {Cluster(kAlter)}},
  {"Security.ListAcls", {Cluster(kDescribe)}},
  {"Security.CreateAcls", {Cluster(kAlter)}},
  {"Security.DeleteAcls", {Cluster(kAlter)}},
};
// clang-format on

std::unordered_map<const Descriptor*, RpcRule> ResolveRules() {
  std::unordered_map<const Descriptor*, RpcRule> by_request;
  for (RpcRule rule : kRules) {
    const std::string name = "jangada.v1." + std::string(rule.rpc);
    const auto* method = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
    CHECK_MSG(method != nullptr, name);
    for (Need& need : rule.needs) {
      need.field.Resolve(method->input_type());
      need.only_with.Resolve(method->input_type());
    }
    for (Filter& filter : rule.filters) filter.field.Resolve(method->output_type());
    rule.audit.field.Resolve(method->input_type());
    const bool is_first = by_request.emplace(method->input_type(), std::move(rule)).second;
    CHECK_MSG(is_first, name);
  }
  return by_request;
}

}  // namespace

const RpcRule* RuleOf(const Descriptor* request) {
  static const auto rules = ResolveRules();
  const auto found = rules.find(request);
  return found == rules.end() ? nullptr : &found->second;
}

}  // namespace jangada::server::grpc_api
