#include "server/kafka/handlers/group_codes.h"

namespace jangada::server::kafka {

Code CodeOf(GroupError error) {
  switch (error) {
    case GroupError::kNone: return Code::kNone;
    case GroupError::kNotCoordinator: return Code::kNotCoordinator;
    case GroupError::kLoading: return Code::kCoordinatorLoadInProgress;
    case GroupError::kNotAvailable: return Code::kCoordinatorNotAvailable;
    // Of commits and deletions, which may be repeated. All clients do so after this code, while
    // franz-go and Java's admin client hand REQUEST_TIMED_OUT to the program.
    case GroupError::kTimeout:
    case GroupError::kLateCommit: return Code::kCoordinatorNotAvailable;
    case GroupError::kUnknownMember: return Code::kUnknownMemberId;
    case GroupError::kIllegalGeneration: return Code::kIllegalGeneration;
    case GroupError::kRebalanceInProgress: return Code::kRebalanceInProgress;
    case GroupError::kFencedInstance: return Code::kFencedInstanceId;
    case GroupError::kMemberIdRequired: return Code::kMemberIdRequired;
    case GroupError::kInconsistentProtocol: return Code::kInconsistentGroupProtocol;
    case GroupError::kInvalidGroupId: return Code::kInvalidGroupId;
    case GroupError::kInvalidSessionTimeout: return Code::kInvalidSessionTimeout;
    case GroupError::kGroupFull: return Code::kGroupMaxSizeReached;
    case GroupError::kMetadataTooLarge: return Code::kOffsetMetadataTooLarge;
    case GroupError::kTooLarge: return Code::kInvalidCommitOffsetSize;
    case GroupError::kTopicReplaced:
    case GroupError::kUnknownTopic: return Code::kUnknownTopicOrPartition;
    case GroupError::kGroupNotFound: return Code::kGroupIdNotFound;
    case GroupError::kNonEmptyGroup: return Code::kNonEmptyGroup;
    case GroupError::kSubscribed: return Code::kGroupSubscribedToTopic;
    case GroupError::kFencedEpoch: return Code::kFencedMemberEpoch;
    case GroupError::kStaleEpoch: return Code::kStaleMemberEpoch;
    case GroupError::kUnreleasedInstance: return Code::kUnreleasedInstanceId;
    case GroupError::kUnsupportedAssignor: return Code::kUnsupportedAssignor;
    case GroupError::kInvalidPattern: return Code::kInvalidRegularExpression;
    case GroupError::kInvalidRequest: return Code::kInvalidRequest;
    case GroupError::kNotConvertible: return Code::kGroupIdNotFound;
  }
  return Code::kUnknownServerError;
}

}  // namespace jangada::server::kafka
