#include "server/grpc/groups/group_arguments.h"

#include <string>

#include "base/invalid.h"
#include "server/grpc/call/arguments.h"

namespace jangada::server::grpc_api {
namespace {

Status CheckWait(const char* field, int32_t milliseconds, int32_t most) {
  if (milliseconds >= 0 && milliseconds <= most) return {};
  return Invalid(std::string(field) + " is " + std::to_string(milliseconds) +
                 ": it must be 0 (the default) to " + std::to_string(most) + ".");
}

Status CheckCount(const char* field, int count, int least, int most) {
  if (count >= least && count <= most) return {};
  return Invalid(std::string(field) + " has " + std::to_string(count) + " entries: it must have " +
                 std::to_string(least) + " to " + std::to_string(most) + ".");
}

}  // namespace

Status CheckGroup(std::string_view group) {
  if (!group.empty() && group.size() <= kMaxGroupIdBytes) return {};
  return Invalid("group has " + std::to_string(group.size()) + " bytes: it must have 1 to " +
                 std::to_string(kMaxGroupIdBytes) + ".");
}

Status CheckSubscribe(const v1::GroupMemberRequest::Subscribe& subscribe) {
  TRY(CheckGroup(subscribe.group()));
  TRY(CheckCount("topics", subscribe.topics_size(), 1, kMaxSubscribedTopics));
  for (const std::string& topic : subscribe.topics()) {
    TRY(CheckTopicName(topic));
  }
  TRY(CheckWait("session_timeout_ms", subscribe.session_timeout_ms(), kMaxRebalanceMs));
  TRY(CheckWait("rebalance_timeout_ms", subscribe.rebalance_timeout_ms(), kMaxRebalanceMs));
  if (subscribe.owned_size() > 0 && (!subscribe.incremental() || subscribe.generation() == 0)) {
    return Invalid("owned belongs to an incremental member that names its generation.");
  }
  for (const v1::PartitionId& where : subscribe.owned()) {
    TRY(CheckWhere(where.topic(), where.partition()));
  }
  if (subscribe.incremental() && subscribe.generation() < 0) {
    return Invalid("generation is negative: it must be that of the last assignment, or 0.");
  }
  // The reverse is no fault: a member may have been told its id, and no assignment yet.
  if (subscribe.member_id().empty() && subscribe.generation() != 0) {
    return Invalid("member_id and generation belong together: set both, or none.");
  }
  return {};
}

Status CheckPartitions(const google::protobuf::RepeatedPtrField<v1::PartitionId>& partitions) {
  TRY(CheckCount("partitions", partitions.size(), 0, kMaxOffsetsAtOnce));
  for (const v1::PartitionId& where : partitions) {
    TRY(CheckWhere(where.topic(), where.partition()));
  }
  return {};
}

Result<std::vector<OffsetToCommit>> OffsetsFrom(
    const google::protobuf::RepeatedPtrField<v1::GroupOffset>& offsets) {
  TRY(CheckCount("offsets", offsets.size(), 1, kMaxOffsetsAtOnce));
  std::vector<OffsetToCommit> out;
  for (const v1::GroupOffset& offset : offsets) {
    TRY(CheckWhere(offset.topic(), offset.partition()));
    const bool is_deleted_at_source = offset.is_mirrored() && offset.offset() == -1;
    if (offset.offset() < 0 && !is_deleted_at_source) {
      return Invalid("offset is " + std::to_string(offset.offset()) + ": it must be 0 or more.");
    }
    TRY_ASSIGN(const Uuid topic_id, TopicIdFrom(offset.topic_id()));
    out.push_back({.where = {offset.topic(), offset.partition()},
                   .offset = offset.offset(),
                   .leader_epoch = offset.is_mirrored() ? kMirroredOffsetEpoch : -1,
                   .metadata = offset.metadata(),
                   .topic_id = topic_id});
  }
  return out;
}

}  // namespace jangada::server::grpc_api
