// Consumer groups as a Client reports them: proto/jangada/v1/group.proto says more of what each
// means. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jangada/cluster.h"

namespace jangada::client {

enum class GroupState {
  kUnspecified,
  kEmpty,
  kPreparingRebalance,
  kCompletingRebalance,
  kStable,
};

/// By which protocol a group's members came; kUnspecified: no member ever joined.
enum class GroupDoor { kUnspecified, kGrpc, kKafka };

/// Who divides a group's partitions: one of its members, or the coordinator.
enum class GroupType { kClassic, kConsumer };

/// Why a group last divided its partitions anew.
struct GroupRebalance {
  std::string cause;        // such as "member-joined"
  std::string description;  // the same for people
  std::string member_id;    // empty: no member caused it
  int64_t at_ms = 0;        // since 1970
};

struct GroupEntry {
  std::string group;
  GroupState state = GroupState::kUnspecified;
  GroupDoor door = GroupDoor::kUnspecified;
  int32_t coordinator = 0;
  GroupType type = GroupType::kClassic;
};

struct GroupListView {
  std::vector<GroupEntry> groups;   // by name
  std::vector<int32_t> unanswered;  // nodes whose groups may be missing
};

struct GroupMemberView {
  std::string member_id;
  std::string instance_id;  // empty: not static
  std::string client_id;
  std::string client_host;
  std::vector<TopicPartition> partitions;
  GroupType type = GroupType::kClassic;                // the protocol that it speaks
  std::vector<TopicPartition> target_partitions = {};  // in a group of type kConsumer
};

struct GroupPartitionView {
  TopicPartition where;
  int64_t committed_offset = -1;  // -1: none
  std::string metadata;
  int64_t log_start_offset = 0;
  int64_t log_end_offset = 0;
  int64_t lag_records = -1;  // -1: not known
  int64_t lag_ms = -1;    // age of the first record that was not read; 0: all were; -1: not known
  std::string member_id;  // the assigned member; empty: none
  std::string error;      // why its leader did not answer; empty: it did
};

struct GroupView {
  std::string group;
  GroupState state = GroupState::kUnspecified;
  GroupDoor door = GroupDoor::kUnspecified;
  int32_t coordinator = 0;
  std::string assignor;
  std::vector<GroupMemberView> members;
  std::vector<GroupPartitionView> partitions;  // by topic and number
  GroupType type = GroupType::kClassic;
  int32_t epoch = 0;
  std::optional<GroupRebalance> last_rebalance = {};
};

/// Where a group resumes in a partition.
struct GroupOffset {
  TopicPartition where;
  int64_t offset = 0;
  std::string metadata = {};
  /// ConsumedRecords::topic_id. With it a commit fails with kUnknownTopic if the topic was deleted
  /// and recreated meanwhile. Empty: the offset is for whichever topic has the name.
  std::string topic_id = {};
};

}  // namespace jangada::client
