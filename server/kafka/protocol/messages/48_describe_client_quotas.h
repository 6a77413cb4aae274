// DescribeClientQuotas, key 48: the quotas of users, client ids and addresses.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct DescribeClientQuotasResponse {
  struct Entity {
    std::string type;
    std::optional<std::string> name;
    static void Fields(auto& m, auto& v) { v(m.type), v(m.name, {.nullable_since = 0}); }
  };
  struct Value {
    std::string key;
    double value = 0;
    static void Fields(auto& m, auto& v) { v(m.key), v(m.value); }
  };
  struct Entry {
    std::vector<Entity> entity;
    std::vector<Value> values;
    static void Fields(auto& m, auto& v) { v(m.entity), v(m.values); }
  };
  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::optional<std::vector<Entry>> entries;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    v(m.entries, {.nullable_since = 0});
  }
};

struct DescribeClientQuotasRequest {
  static constexpr int16_t kKey = 48;
  static constexpr int16_t kFlexibleSince = 1;
  using Response = DescribeClientQuotasResponse;

  struct Component {
    std::string entity_type;
    int8_t match_type = 0;
    std::optional<std::string> match;
    static void Fields(auto& m, auto& v) {
      v(m.entity_type), v(m.match_type), v(m.match, {.nullable_since = 0});
    }
  };
  std::vector<Component> components;
  bool strict = false;
  static void Fields(auto& m, auto& v) { v(m.components), v(m.strict); }
};

}  // namespace jangada::server::kafka
