// What members of consumer groups, and people, ask of a group's coordinator, and its answers: the
// terms of Kafka's protocol, whatever protocol brought them. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "server/cluster/partition_view.h"
#include "server/cluster/producer_identity.h"
#include "server/groups/rebalance.h"
#include "server/partition/requests.h"

namespace jangada::server {

/// How a call on a group ended. The names are those of Kafka's protocol.
enum class GroupError : uint8_t {
  kNone,
  // Nothing was done: look for the coordinator, and try again.
  kNotCoordinator,
  kLoading,       // it was just elected, or does not know the newest topics yet
  kNotAvailable,  // nobody leads the group's partition, or it takes nothing just now
  kTimeout,       // the fate of what was to be written is unknown; the same again changes no more
  kLateCommit,    // see CommitOrder; nothing was done, and a new connection may bring it again
  // The caller is not, or no longer, what it says it is.
  kUnknownMember,
  kIllegalGeneration,
  kRebalanceInProgress,
  kFencedInstance,    // another process took over its group.instance.id
  kMemberIdRequired,  // join again with the member id of the answer
  // The call can't be served as it is.
  kInconsistentProtocol,
  kInvalidGroupId,
  kInvalidSessionTimeout,
  kGroupFull,
  kMetadataTooLarge,  // of a committed offset
  kTooLarge,          // what is to be written down goes beyond a bound
  kUnknownTopic,
  kTopicReplaced,  // the offset was read in another topic of that name
  kGroupNotFound,
  kNonEmptyGroup,
  kSubscribed,  // its members read the topic whose offsets are to go
  // Of groups whose partitions the server assigns.
  kFencedEpoch,         // the member is to give up its partitions and join again
  kStaleEpoch,          // a commit names a partition that the member did not own in that epoch
  kUnreleasedInstance,  // another member has this group.instance.id, and has not left
  kUnsupportedAssignor,
  kInvalidPattern,
  kInvalidRequest,
  kNotConvertible,  // its classic members can't share the group with others
};

/// Bounds of what clients name. Groups have ids as topics have names, but of any characters.
inline constexpr size_t kMaxGroupIdBytes = 1024;
inline constexpr size_t kMaxOffsetMetadataBytes = 4096;

// ---- members ----

struct GroupProtocol {
  std::string name;
  std::string metadata;  // the member's, for the leader's eyes
  static void Fields(auto& m, auto& v) { v(m.name), v(m.metadata); }
  friend bool operator==(const GroupProtocol&, const GroupProtocol&) = default;
};

struct JoinGroup {
  std::string group;
  std::string member_id;                   // empty: a new member
  std::optional<std::string> instance_id;  // a static member
  std::string client_id;
  std::string client_host;
  int64_t session_timeout_ms = 0;
  int64_t rebalance_timeout_ms = 0;
  std::string protocol_type;
  std::vector<GroupProtocol> protocols;  // the dearest to the member first
  bool must_know_its_id = false;         // a new member is told its id and joins again with it
  bool understands_skipping = false;     // see JoinedGroup::skip_assignment
  /// The principal whose share the group takes; empty: the client is anonymous.
  std::string owner = {};
};

struct JoinedGroup {
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::string metadata;
  };
  GroupError error = GroupError::kNone;
  int32_t generation = -1;
  std::string protocol_type;
  std::string protocol;
  std::string leader;
  std::string member_id;
  /// A static leader came back: what it once assigned stands.
  bool skip_assignment = false;
  std::vector<Member> members;  // for the leader only
};

struct SyncGroup {
  struct Assignment {
    std::string member_id;
    std::string assignment;
  };
  std::string group;
  int32_t generation = -1;
  std::string member_id;
  std::optional<std::string> instance_id;
  std::optional<std::string> protocol_type;  // checked where they are given
  std::optional<std::string> protocol;
  std::vector<Assignment> assignments;  // the leader's; empty from all others
};

struct SyncedGroup {
  GroupError error = GroupError::kNone;
  std::string protocol_type;
  std::string protocol;
  std::string assignment;
};

/// Who says that it is a member, of which generation.
struct GroupMembership {
  std::string group;
  int32_t generation = -1;
  std::string member_id;
  std::optional<std::string> instance_id;
};

struct LeaveGroup {
  struct Member {
    std::string member_id;  // may be empty where the instance is named
    std::optional<std::string> instance_id;
  };
  std::string group;
  std::vector<Member> members;
};

struct LeftGroup {
  GroupError error = GroupError::kNone;
  std::vector<GroupError> members;  // in the order of the request; empty after an error
};

// ---- offsets ----

/// In place of a leader epoch: a mirror has copied the offset. Never changes silently:
/// docs/internals/storage-format.md.
inline constexpr int32_t kMirroredOffsetEpoch = -2;

struct OffsetToCommit {
  TopicPartition where;
  int64_t offset = 0;
  int32_t leader_epoch = -1;
  std::string metadata;
  Uuid topic_id = {};  // of the topic that was read; zero: the caller gave only its name
};

struct CommitOffsets {
  GroupMembership member;  // generation -1 and no member id: whoever keeps offsets without joining
  std::vector<OffsetToCommit> offsets;
  /// When its connection was opened, by this node's monotonic clock. nullopt: all commits of its
  /// member come over one stream.
  std::optional<int64_t> connected_us = std::nullopt;
  std::string owner = {};  // if the commit creates the group; see JoinGroup
};

/// Offsets that take effect if a transaction commits. Generation -1 without a member id passes also
/// where the group has members, as in Kafka.
struct StageOffsets {
  InTransaction transaction;
  ProducerIdentity producer;
  CommitOffsets commit;
};

struct CommittedOffset {
  TopicPartition where;
  int64_t offset = -1;  // -1: none
  int32_t leader_epoch = -1;
  std::string metadata;
  bool unstable = false;  // an open transaction may yet replace it
  Uuid topic_id = {};     // zero: there is no such partition
  /// The group has members, none of them reads the topic, and it had no commit for the offsets'
  /// retention. So it is no part of the group's lag. Set only where all offsets were asked for.
  bool is_topic_left = false;
};

struct FetchOffsets {
  std::string group;
  std::optional<std::vector<TopicPartition>> where;  // nullopt: all that the group committed
  /// Where an offset is unstable, the answer waits up to so long for its transaction to end; and
  /// "all" includes partitions that have nothing but an unstable offset.
  std::optional<int64_t> wait_for_stable_us = {};
};

struct FetchedOffsets {
  GroupError error = GroupError::kNone;
  std::vector<CommittedOffset> offsets;
};

struct DeleteOffsets {
  std::string group;
  std::vector<TopicPartition> where;
};

/// One error an offset, in the order of the request; empty after an error of the whole.
struct OffsetErrors {
  GroupError error = GroupError::kNone;
  std::vector<GroupError> each;
};

// ---- groups ----

enum class GroupState : uint8_t {
  kEmpty,                // no members; offsets may be kept
  kPreparingRebalance,   // members are (re)joining
  kCompletingRebalance,  // all have joined; the leader is to say who reads what
  kStable,
  kDead,  // there is no such group
  // Where the server assigns.
  kAssigning,    // the target assignment is outdated
  kReconciling,  // members move towards it
};

/// Who divides a group's partitions: one of its members, or the server (KIP-848).
enum class GroupType : uint8_t { kClassic, kConsumer };

/// For those who know the states of classic groups only.
inline GroupState ClassicStateOf(GroupState state) {
  if (state == GroupState::kAssigning) return GroupState::kPreparingRebalance;
  return state == GroupState::kReconciling ? GroupState::kCompletingRebalance : state;
}

/// As Kafka's tools write it.
inline const char* NameOf(GroupState state) {
  switch (state) {
    case GroupState::kEmpty: return "Empty";
    case GroupState::kPreparingRebalance: return "PreparingRebalance";
    case GroupState::kCompletingRebalance: return "CompletingRebalance";
    case GroupState::kStable: return "Stable";
    case GroupState::kDead: return "Dead";
    case GroupState::kAssigning: return "Assigning";
    case GroupState::kReconciling: return "Reconciling";
  }
  return "Dead";
}

/// The coordinator gives both id and name; the name is empty if it has forgotten a deleted topic. A
/// member gives one of them.
struct PartitionsOfTopic {
  Uuid id;
  std::string name;
  std::vector<int32_t> partitions;
  friend bool operator==(const PartitionsOfTopic&, const PartitionsOfTopic&) = default;
};

struct GroupDescription {
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::string client_id;
    std::string client_host;
    std::string metadata;    // empty while a classic group rebalances, as is
    std::string assignment;  // this
    // In a group of type kConsumer.
    GroupType type = GroupType::kClassic;  // the protocol that the member speaks
    int32_t epoch = 0;
    std::optional<std::string> rack = {};
    std::vector<std::string> topics = {};
    std::string pattern = {};
    std::vector<PartitionsOfTopic> assigned = {};
    std::vector<PartitionsOfTopic> target = {};
  };
  GroupError error = GroupError::kNone;
  GroupState state = GroupState::kDead;
  std::string protocol_type;
  std::string protocol;  // the assignor
  std::vector<Member> members;
  GroupType type = GroupType::kClassic;
  int32_t epoch = 0;  // a classic group's generation
  int32_t assignment_epoch = 0;
  Rebalance last_rebalance = {};
};

struct ListedGroup {
  std::string id;
  std::string protocol_type;
  GroupState state = GroupState::kDead;
  GroupType type = GroupType::kClassic;
  int64_t last_used_ms = 0;  // the date of its last commit or change of members; 0: not known
};

struct GroupList {
  GroupError error = GroupError::kNone;
  std::vector<ListedGroup> groups;
};

struct FoundCoordinator {
  GroupError error = GroupError::kNone;
  NodeId node;
};

}  // namespace jangada::server
