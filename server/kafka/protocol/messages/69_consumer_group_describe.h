// ConsumerGroupDescribe, key 69: the state and members of groups whose partitions the server
// assigns.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct ConsumerGroupDescribeResponse {
  static constexpr int8_t kClassicMember = 0;
  static constexpr int8_t kConsumerMember = 1;

  struct Topic {
    Uuid topic_id;
    std::string topic_name;
    std::vector<int32_t> partitions;
    static void Fields(auto& m, auto& v) { v(m.topic_id), v(m.topic_name), v(m.partitions); }
  };
  struct Assignment {
    std::vector<Topic> topic_partitions;
    static void Fields(auto& m, auto& v) { v(m.topic_partitions); }
  };
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::optional<std::string> rack_id;
    int32_t member_epoch = 0;
    std::string client_id;
    std::string client_host;
    std::vector<std::string> subscribed_topic_names;
    std::optional<std::string> subscribed_topic_regex;
    Assignment assignment;
    Assignment target_assignment;
    int8_t member_type = -1;
    static void Fields(auto& m, auto& v) {
      v(m.member_id), v(m.instance_id, {.nullable_since = 0}), v(m.rack_id, {.nullable_since = 0});
      v(m.member_epoch), v(m.client_id), v(m.client_host), v(m.subscribed_topic_names);
      v(m.subscribed_topic_regex, {.nullable_since = 0}), v(m.assignment), v(m.target_assignment);
      v(m.member_type, {.since = 1});
    }
  };
  struct Group {
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    std::string group_id;
    std::string group_state;
    int32_t group_epoch = 0;
    int32_t assignment_epoch = 0;
    std::string assignor_name;
    std::vector<Member> members;
    int32_t authorized_operations = kOperationsNotAsked;
    static void Fields(auto& m, auto& v) {
      v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.group_id), v(m.group_state);
      v(m.group_epoch), v(m.assignment_epoch), v(m.assignor_name), v(m.members);
      v(m.authorized_operations);
    }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Group> groups;
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.groups); }
};

struct ConsumerGroupDescribeRequest {
  static constexpr int16_t kKey = 69;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = ConsumerGroupDescribeResponse;

  std::vector<std::string> group_ids;
  bool include_authorized_operations = false;
  static void Fields(auto& m, auto& v) { v(m.group_ids), v(m.include_authorized_operations); }
};

}  // namespace jangada::server::kafka
