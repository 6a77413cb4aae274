#include "server/grpc/groups/group_convert.h"

#include "server/groups/consumer_protocol.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/groups/group_errors.h"

namespace jangada::server::grpc_api {

v1::GroupState ToProto(GroupState state) {
  switch (state) {
    case GroupState::kEmpty: return v1::GROUP_STATE_EMPTY;
    case GroupState::kAssigning:
    case GroupState::kPreparingRebalance: return v1::GROUP_STATE_PREPARING_REBALANCE;
    case GroupState::kReconciling:
    case GroupState::kCompletingRebalance: return v1::GROUP_STATE_COMPLETING_REBALANCE;
    case GroupState::kStable: return v1::GROUP_STATE_STABLE;
    case GroupState::kDead: break;
  }
  return v1::GROUP_STATE_UNSPECIFIED;
}

v1::GroupType ToProto(GroupType type) {
  return type == GroupType::kClassic ? v1::GROUP_TYPE_CLASSIC : v1::GROUP_TYPE_CONSUMER;
}

void ToProto(const TopicPartition& where, v1::PartitionId* out) {
  out->set_topic(where.topic);
  out->set_partition(where.partition);
}

v1::GroupDoor DoorOf(const std::string& protocol_type) {
  if (protocol_type.empty()) return v1::GROUP_DOOR_UNSPECIFIED;
  return protocol_type == groups::kGrpcProtocolType ? v1::GROUP_DOOR_GRPC : v1::GROUP_DOOR_KAFKA;
}

void ToProto(const CommittedOffset& offset, v1::GroupOffset* out) {
  out->set_topic(offset.where.topic);
  out->set_partition(offset.where.partition);
  out->set_offset(offset.offset);
  out->set_metadata(offset.metadata);
  out->set_is_mirrored(offset.leader_epoch == kMirroredOffsetEpoch);
  if (!offset.topic_id.IsZero()) out->set_topic_id(offset.topic_id.ToString());
}

void AddFailures(const OffsetErrors& errors, const std::vector<TopicPartition>& where,
                 const std::string& group, const Broker& broker,
                 google::protobuf::RepeatedPtrField<v1::OffsetFailure>* out) {
  for (size_t i = 0; i < errors.each.size() && i < where.size(); ++i) {
    if (errors.each[i] == GroupError::kNone) continue;
    auto* failure = out->Add();
    failure->set_topic(where[i].topic);
    failure->set_partition(where[i].partition);
    *failure->mutable_error() = DetailOf(ErrorOf(errors.each[i], group), &where[i], broker);
  }
}

void ToProto(const GroupDescription& description, v1::DescribeGroupResponse* out) {
  out->set_state(ToProto(description.state));
  out->set_door(DoorOf(description.protocol_type));
  out->set_assignor(description.protocol);
  out->set_type(ToProto(description.type));
  out->set_epoch(description.epoch);
  if (const Rebalance& last = description.last_rebalance; last.cause != RebalanceCause::kUnknown) {
    v1::GroupRebalance* rebalance = out->mutable_last_rebalance();
    rebalance->set_cause(WordsOf(last.cause).name);
    rebalance->set_description(WordsOf(last.cause).text);
    rebalance->set_member_id(last.member_id);
    rebalance->set_at_ms(last.at_ms);
  }
  for (const GroupDescription::Member& member : description.members) {
    auto* entry = out->add_members();
    entry->set_member_id(member.member_id);
    entry->set_instance_id(member.instance_id.value_or(""));
    entry->set_client_id(member.client_id);
    entry->set_client_host(member.client_host);
    entry->set_type(ToProto(member.type));
    for (const PartitionsOfTopic& topic : member.target) {
      if (topic.name.empty()) continue;
      for (const int32_t number : topic.partitions) {
        ToProto(TopicPartition{topic.name, number}, entry->add_target_partitions());
      }
    }
    const auto assigned = groups::DecodeAssignment(member.assignment);
    if (!assigned) continue;
    for (const TopicPartition& where : *assigned) ToProto(where, entry->add_partitions());
  }
}

}  // namespace jangada::server::grpc_api
