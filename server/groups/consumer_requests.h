// What a member says in a group whose partitions the server assigns (KIP-848), and the answer,
// whatever API brought them. Plain values.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/groups/requests.h"

namespace jangada::server {

// Epochs with a meaning of their own.
inline constexpr int32_t kJoinEpoch = 0;
inline constexpr int32_t kLeaveEpoch = -1;
inline constexpr int32_t kAwayEpoch = -2;  // a static member leaves, and keeps its partitions

/// Who asks which topics a pattern matches.
struct TopicViewer {
  std::string name = {};  // viewers of one name see the same topics
  /// Called on any thread, also later. Null: it sees every topic.
  std::function<bool(const std::string& topic)> may_see = {};
};

/// Ascending.
using TopicNames = std::shared_ptr<const std::vector<std::string>>;

struct PatternMatch {
  std::string fault = {};  // why the pattern can't be used, for people; then there are no topics
  TopicNames topics = {};
  uint64_t metadata_version = 0;  // in which they were looked up
};

/// What is absent has not changed since the member's last heartbeat.
struct ConsumerHeartbeat {
  std::string group;
  std::string member_id;  // empty, in a join: the coordinator makes one
  int32_t epoch = kJoinEpoch;
  std::optional<std::string> instance_id = {};
  std::optional<std::string> rack = {};
  std::string client_id = {};
  std::string client_host = {};
  std::optional<int64_t> rebalance_timeout_ms = {};
  std::optional<std::vector<std::string>> topics = {};
  std::optional<std::string> pattern = {};  // RE2, for whole names; empty: none
  std::optional<std::string> assignor = {};
  std::optional<std::vector<PartitionsOfTopic>> owned = {};
  TopicViewer viewer = {};  // for the pattern
  /// A member of the gRPC API chooses its session timeout, and takes the place of a static member
  /// that has not left.
  bool by_grpc = false;
  std::optional<int64_t> session_timeout_ms = {};
  std::string owner = {};  // see JoinGroup
  /// What `pattern` matches, if it is given and not empty. The coordinator fills it in.
  std::optional<PatternMatch> match = {};
};

struct ConsumerAnswer {
  GroupError error = GroupError::kNone;
  std::string message = {};  // about the error; may be empty
  std::string member_id = {};
  int32_t epoch = 0;
  int32_t interval_ms = 0;  // until the next heartbeat
  /// All that the member may read. Absent: it has confirmed that it knows.
  std::optional<std::vector<PartitionsOfTopic>> assignment = {};
  bool awaits_more = false;  // partitions may come that others have yet to give up
};

}  // namespace jangada::server
