// ShareGroupDescribe, key 77: the state and members of share groups.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/69_consumer_group_describe.h"

namespace jangada::server::kafka {

struct ShareGroupDescribeResponse {
  struct Member {
    std::string member_id;
    std::optional<std::string> rack_id;
    int32_t member_epoch = 0;
    std::string client_id;
    std::string client_host;
    std::vector<std::string> subscribed_topic_names;
    ConsumerGroupDescribeResponse::Assignment assignment;
    static void Fields(auto& m, auto& v) {
      v(m.member_id), v(m.rack_id, {.nullable_since = 0}), v(m.member_epoch), v(m.client_id);
      v(m.client_host), v(m.subscribed_topic_names), v(m.assignment);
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

struct ShareGroupDescribeRequest {
  static constexpr int16_t kKey = 77;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = ShareGroupDescribeResponse;

  std::vector<std::string> group_ids;
  bool include_authorized_operations = false;
  static void Fields(auto& m, auto& v) { v(m.group_ids), v(m.include_authorized_operations); }
};

}  // namespace jangada::server::kafka
