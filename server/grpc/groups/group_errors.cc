#include "server/grpc/groups/group_errors.h"

#include <algorithm>

#include "base/check.h"
#include "server/grpc/call/arguments.h"

namespace jangada::server::grpc_api {

namespace {

Error ErrorOfIncremental(GroupError error, const std::string& the_group) {
  CHECK(error != GroupError::kNone);
  if (error == GroupError::kStaleEpoch) {
    return {ErrorCode::kFailedPrecondition,
            the_group + " has not assigned all of those partitions to this member."};
  }
  return {ErrorCode::kInvalidArgument, the_group + " cannot take what this member says of itself."};
}

}  // namespace

Error ErrorOf(GroupError error, const std::string& group) {
  const std::string the_group = "The consumer group " + Quoted(group);
  switch (error) {
    case GroupError::kNotCoordinator:
      return {ErrorCode::kNotLeader, the_group + " is coordinated by another node: ask that one."};
    case GroupError::kLoading:
      return {ErrorCode::kUnavailable,
              the_group +
                  " has a new coordinator, which does not serve yet: nothing was done; try "
                  "again shortly."};
    case GroupError::kLateCommit:  // no commit of this API names a connection
    case GroupError::kNotAvailable:
      return {ErrorCode::kUnavailable, the_group +
                                           " has no coordinator: nothing was done; try again "
                                           "shortly, or start the nodes that are down."};
    case GroupError::kTimeout:
      return {ErrorCode::kTimeout, "Whether the change of the consumer group " + Quoted(group) +
                                       " was written is not known; it is safe to retry."};
    case GroupError::kUnknownMember:
      return {ErrorCode::kFailedPrecondition,
              the_group +
                  " has members, and the caller is not one of them (any more). A consumer joins "
                  "again; to reset offsets, wait until the group is empty.",
              ErrorReason::kGroupHasMembers};
    case GroupError::kFencedEpoch:
    case GroupError::kIllegalGeneration:
      return {ErrorCode::kFailedPrecondition,
              the_group + " went on without this member: its partitions may have another reader."};
    case GroupError::kRebalanceInProgress:
      return {ErrorCode::kFailedPrecondition,
              the_group + " is rebalancing: this member has no partitions."};
    case GroupError::kUnreleasedInstance:
    case GroupError::kFencedInstance:
      return {ErrorCode::kFailedPrecondition,
              "Another process has joined the consumer group " + Quoted(group) +
                  " under the same instance_id, and took this member's place."};
    case GroupError::kMemberIdRequired:
      return {ErrorCode::kInternal, "A member id was asked for twice."};
    case GroupError::kNotConvertible:
    case GroupError::kInconsistentProtocol:
      return {ErrorCode::kFailedPrecondition,
              the_group +
                  " has members that came by Kafka's protocol, or its name is a queue's. A group's "
                  "members must all "
                  "use one protocol. Use another group, or wait until they have left."};
    case GroupError::kInvalidGroupId:
      return {ErrorCode::kInvalidArgument,
              "group must have 1 to " + std::to_string(kMaxGroupIdBytes) + " bytes."};
    case GroupError::kInvalidSessionTimeout:
      return {ErrorCode::kInvalidArgument,
              "session_timeout_ms lies outside the bounds of this cluster."};
    case GroupError::kGroupFull:
      return {ErrorCode::kFailedPrecondition,
              the_group +
                  " has reached its member limit, or its coordinator is full: `jangada status` "
                  "says more."};
    case GroupError::kMetadataTooLarge:
      return {ErrorCode::kInvalidArgument, "The metadata of an offset may have at most " +
                                               std::to_string(kMaxOffsetMetadataBytes) + " bytes."};
    case GroupError::kTooLarge:
      return {ErrorCode::kFailedPrecondition,
              "The state of the consumer group " + Quoted(group) +
                  " exceeds the size limit of its coordinator: `jangada status` says more."};
    case GroupError::kUnknownTopic:
      return {ErrorCode::kUnknownTopic, "There is no such partition."};
    case GroupError::kTopicReplaced:
      return {ErrorCode::kUnknownTopic,
              "The offset belongs to a topic that was deleted and recreated: read the new one."};
    case GroupError::kGroupNotFound:
      return {ErrorCode::kNotFound, "There is no consumer group " + Quoted(group) + "."};
    case GroupError::kNonEmptyGroup:
      return {ErrorCode::kFailedPrecondition,
              the_group +
                  " has members: stop them first. A static member counts until its session ends.",
              ErrorReason::kGroupHasMembers};
    case GroupError::kSubscribed:
      return {ErrorCode::kFailedPrecondition, "Members of the consumer group " + Quoted(group) +
                                                  " read that topic: stop them "
                                                  "first."};
    default: return ErrorOfIncremental(error, the_group);
  }
}

bool IsUnstable(const FetchedOffsets& fetched) {
  return std::ranges::any_of(fetched.offsets, &CommittedOffset::unstable);
}

}  // namespace jangada::server::grpc_api
