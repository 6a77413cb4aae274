#include "client/wire/conversions.h"

#include <algorithm>
#include <utility>

#include "client/rpc/calls.h"
#include "client/wire/cluster_id.h"

namespace jangada::client {
namespace {

// The enumerations of the protocol and ours have the same order; what a newer node adds is unknown.
ReplicaCondition ConditionOf(v1::ReplicaCondition condition) {
  static_assert(static_cast<int>(ReplicaCondition::kCatchingUp) == v1::REPLICA_CATCHING_UP);
  return v1::ReplicaCondition_IsValid(condition) ? static_cast<ReplicaCondition>(condition)
                                                 : ReplicaCondition::kUnspecified;
}

PartitionHealth HealthOf(v1::PartitionHealth health) {
  static_assert(static_cast<int>(PartitionHealth::kWithoutLeader) == v1::PARTITION_WITHOUT_LEADER);
  return v1::PartitionHealth_IsValid(health) ? static_cast<PartitionHealth>(health)
                                             : PartitionHealth::kUnspecified;
}

GroupState ToState(v1::GroupState state) {
  switch (state) {
    case v1::GROUP_STATE_EMPTY: return GroupState::kEmpty;
    case v1::GROUP_STATE_PREPARING_REBALANCE: return GroupState::kPreparingRebalance;
    case v1::GROUP_STATE_COMPLETING_REBALANCE: return GroupState::kCompletingRebalance;
    case v1::GROUP_STATE_STABLE: return GroupState::kStable;
    default: return GroupState::kUnspecified;
  }
}

GroupType ToType(v1::GroupType type) {
  return type == v1::GROUP_TYPE_CONSUMER ? GroupType::kConsumer : GroupType::kClassic;
}

GroupDoor ToDoor(v1::GroupDoor door) {
  switch (door) {
    case v1::GROUP_DOOR_GRPC: return GroupDoor::kGrpc;
    case v1::GROUP_DOOR_KAFKA: return GroupDoor::kKafka;
    default: return GroupDoor::kUnspecified;
  }
}

CompactionState CompactionOf(const v1::CompactionState& state) {
  return {.clean_point = state.clean_point(),
          .cleaned_on_leader = state.cleaned_on_leader(),
          .cleaned_everywhere = state.cleaned_everywhere(),
          .delete_horizon = state.delete_horizon(),
          .dirty_bytes = state.dirty_bytes(),
          .log_bytes = state.log_bytes(),
          .progress_permille = state.progress_permille(),
          .pending_ms = state.pending_ms(),
          .last_pass_ms = state.last_pass_ms(),
          .last_pass_duration_ms = state.last_pass_duration_ms(),
          .last_pass_removed_records = state.last_pass_removed_records(),
          .waiting_for = {state.waiting_for_node_ids().begin(), state.waiting_for_node_ids().end()},
          .absent = {state.absent_node_ids().begin(), state.absent_node_ids().end()},
          .failure = state.failure(),
          .failed_node = state.failed_node_id()};
}

NodeView ToNode(const v1::Node& node) {
  return {.id = node.node_id(),
          .rack = node.rack(),
          .grpc_address = node.grpc_address(),
          .kafka_address = node.kafka_address(),
          .http_address = node.http_address(),
          .peer_address = node.peer_address(),
          .live = node.live(),
          .draining = node.draining(),
          .disk_full = node.disk_full(),
          .disk_free_bytes = node.disk_free_bytes(),
          .disk_total_bytes = node.disk_total_bytes(),
          .refilling_replicas = node.refilling_replicas(),
          .refilled_replicas = node.refilled_replicas(),
          .version = node.version(),
          .feature_level = node.feature_level(),
          .disk_stalled_ms = node.disk_stalled_ms(),
          .clock_ahead_ms = node.clock_ahead_ms(),
          .commit = node.commit(),
          .replacing = node.replacing()};
}

std::vector<NodeView> ToNodes(const google::protobuf::RepeatedPtrField<v1::Node>& from) {
  std::vector<NodeView> nodes;
  for (const v1::Node& node : from) nodes.push_back(ToNode(node));
  return nodes;
}

TopicView ToTopic(const v1::Topic& topic) {
  TopicView view{.name = topic.name(),
                 .id = topic.topic_id(),
                 .replication_factor = topic.replication_factor(),
                 .partitions = {},
                 .configs = {topic.configs().begin(), topic.configs().end()},
                 .configs_hidden = topic.configs_hidden(),
                 .compacted = topic.compacted(),
                 .awaits_compaction = topic.awaits_compaction(),
                 .is_mirror = topic.is_mirror()};
  for (const v1::TopicPartitionInfo& partition : topic.partitions()) {
    view.partitions.push_back(
        {.replicas = {partition.replicas().begin(), partition.replicas().end()},
         .leader = partition.leader_node_id(),
         .group = partition.group_id()});
  }
  return view;
}

}  // namespace

v1::Isolation ToProto(Isolation isolation) {
  return isolation == Isolation::kReadCommitted ? v1::ISOLATION_READ_COMMITTED
                                                : v1::ISOLATION_READ_UNCOMMITTED;
}

v1::GroupOffset ToProto(const GroupOffset& offset) {
  v1::GroupOffset out;
  out.set_topic(offset.where.topic);
  out.set_partition(offset.where.partition);
  out.set_offset(offset.offset);
  out.set_metadata(offset.metadata);
  out.set_topic_id(offset.topic_id);
  return out;
}

GroupOffset FromProto(const v1::GroupOffset& offset) {
  return {
      {offset.topic(), offset.partition()}, offset.offset(), offset.metadata(), offset.topic_id()};
}

v1::ListOffsetsRequest ToRequest(const std::vector<OffsetQuery>& queries, Isolation isolation) {
  v1::ListOffsetsRequest request;
  request.set_isolation(ToProto(isolation));
  for (const OffsetQuery& query : queries) {
    v1::ListOffsetsRequest::Query* out = request.add_queries();
    out->set_topic(query.where.topic);
    out->set_partition(query.where.partition);
    switch (query.at) {
      case OffsetQuery::At::kEarliest: out->set_at(v1::OFFSET_AT_EARLIEST); break;
      case OffsetQuery::At::kLatest: out->set_at(v1::OFFSET_AT_LATEST); break;
      case OffsetQuery::At::kTimestamp: out->set_timestamp_ms(query.timestamp_ms); break;
      case OffsetQuery::At::kMaxTimestamp: out->set_at(v1::OFFSET_AT_MAX_TIMESTAMP); break;
    }
  }
  return request;
}

static Reply<OffsetAnswer> ToOffset(const v1::ListOffsetsResponse::Answer& answer) {
  if (answer.has_error()) return FailureOf(answer.error());
  return OffsetAnswer{.offset = answer.offset(),
                      .timestamp_ms = answer.timestamp_ms(),
                      .leader_epoch = answer.leader_epoch(),
                      .last_stable_offset = answer.last_stable_offset(),
                      .records_end_offset = answer.records_end_offset(),
                      .deleted_records_end_offset = answer.deleted_records_end_offset()};
}

Reply<std::vector<Reply<OffsetAnswer>>> ToOffsets(const v1::ListOffsetsResponse& response,
                                                  size_t queries) {
  std::vector<Reply<OffsetAnswer>> offsets;
  for (const auto& answer : response.answers()) offsets.push_back(ToOffset(answer));
  if (offsets.size() == queries) return offsets;
  return Failure{.error = {ErrorCode::kInternal, "a node answered the wrong number of offsets"}};
}

Reply<Nothing> FirstFailure(const Reply<v1::CommitOffsetsResponse>& reply) {
  if (!reply.ok()) return reply.failure();
  if (reply.value().failed().empty()) return Nothing();
  return FailureOf(reply.value().failed(0).error());
}

ClusterView ToView(const v1::DescribeClusterResponse& response) {
  return {.cluster_id = response.cluster_id(),
          .answered_by = response.node_id(),
          .controller = response.controller_node_id(),
          .nodes = ToNodes(response.nodes()),
          .feature_level = std::max(1U, response.feature_level()),
          .next_feature_level = response.next_feature_level(),
          .upgrade_hindrance = response.upgrade_hindrance()};
}

TopicsView ToView(const v1::DescribeTopicsResponse& response) {
  TopicsView view{.topics = {},
                  .nodes = ToNodes(response.nodes()),
                  .controller = response.controller_node_id()};
  for (const v1::Topic& topic : response.topics()) view.topics.push_back(ToTopic(topic));
  return view;
}

PartitionStateView ToView(const v1::PartitionState& state) {
  PartitionStateView view{
      .where = {state.topic(), state.partition()},
      .group = state.group_id(),
      .leader = state.leader_node_id(),
      .leader_epoch = state.leader_epoch(),
      .from_leader = state.from_leader(),
      .replicas = {},
      .log_start_offset = state.log_start_offset(),
      .high_watermark = state.high_watermark(),
      .reassigning = state.reassigning(),
      .desired_replicas = {state.desired_replicas().begin(), state.desired_replicas().end()},
      .health = HealthOf(state.health()),
      .problems = {},
      .why = state.why()};
  if (state.has_compaction()) view.compaction = CompactionOf(state.compaction());
  if (state.has_holding_transaction()) {
    const v1::HoldingTransaction& holding = state.holding_transaction();
    view.holding_transaction = {.transactional_id = holding.transactional_id(),
                                .last_stable_offset = holding.last_stable_offset(),
                                .start_ms = holding.start_ms()};
  }
  for (const v1::ReplicaProblem& problem : state.problems()) {
    view.problems.push_back({.node = problem.node_id(),
                             .condition = ConditionOf(problem.condition()),
                             .lag_entries = problem.lag_entries()});
  }
  for (const v1::ReplicaState& replica : state.replicas()) {
    view.replicas.push_back({.node = replica.node_id(),
                             .voter = replica.voter(),
                             .live = replica.live(),
                             .caught_up = replica.caught_up(),
                             .match_index = replica.match_index(),
                             .lag_entries = replica.lag_entries()});
  }
  return view;
}

ConfigView ToView(const v1::DescribeConfigResponse& response) {
  ConfigView view{.node = response.node_id(), .options = {}};
  for (const v1::ConfigOption& option : response.options()) {
    view.options.push_back({.key = option.key(),
                            .value = option.value(),
                            .default_value = option.default_value(),
                            .unit = option.unit(),
                            .help = option.help()});
  }
  return view;
}

Fetched ToFetched(v1::FetchResponse& response) {
  Fetched fetched{.batches = {},
                  .next_offset = response.next_offset(),
                  .high_watermark = response.high_watermark(),
                  .log_start_offset = response.log_start_offset(),
                  .topic_id = response.topic_id(),
                  .cluster_id = response.cluster_id()};
  if (fetched.cluster_id == kUnknownClusterId) fetched.cluster_id.clear();
  for (std::string& batch : *response.mutable_batches()) {
    fetched.batches.emplace_back(std::move(batch));
  }
  return fetched;
}

GroupListView ToView(const v1::ListGroupsResponse& response) {
  GroupListView view{
      .groups = {},
      .unanswered = {response.unanswered_node_ids().begin(), response.unanswered_node_ids().end()}};
  for (const auto& group : response.groups()) {
    view.groups.push_back({.group = group.group(),
                           .state = ToState(group.state()),
                           .door = ToDoor(group.door()),
                           .coordinator = group.coordinator_node_id(),
                           .type = ToType(group.type())});
  }
  return view;
}

GroupView ToView(const std::string& group, const v1::DescribeGroupResponse& response) {
  GroupView view{.group = group,
                 .state = ToState(response.state()),
                 .door = ToDoor(response.door()),
                 .coordinator = response.coordinator_node_id(),
                 .assignor = response.assignor(),
                 .members = {},
                 .partitions = {},
                 .type = ToType(response.type()),
                 .epoch = response.epoch()};
  if (response.has_last_rebalance()) {
    const v1::GroupRebalance& last = response.last_rebalance();
    view.last_rebalance = {last.cause(), last.description(), last.member_id(), last.at_ms()};
  }
  for (const auto& member : response.members()) {
    auto& entry = view.members.emplace_back();
    entry.member_id = member.member_id();
    entry.instance_id = member.instance_id();
    entry.client_id = member.client_id();
    entry.client_host = member.client_host();
    entry.type = ToType(member.type());
    for (const auto& where : member.target_partitions()) {
      entry.target_partitions.push_back({where.topic(), where.partition()});
    }
    for (const auto& where : member.partitions()) {
      entry.partitions.push_back({where.topic(), where.partition()});
    }
  }
  for (const auto& partition : response.partitions()) {
    view.partitions.push_back({.where = {partition.topic(), partition.partition()},
                               .committed_offset = partition.committed_offset(),
                               .metadata = partition.metadata(),
                               .log_start_offset = partition.log_start_offset(),
                               .log_end_offset = partition.log_end_offset(),
                               .lag_records = partition.lag_records(),
                               .lag_ms = partition.lag_ms(),
                               .member_id = partition.member_id(),
                               .error = partition.error().message()});
  }
  return view;
}

}  // namespace jangada::client
