// ListConfigResources, key 74: the resources that have settings.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct ListConfigResourcesResponse {
  // The types of resources.
  static constexpr int8_t kTopic = 2;
  static constexpr int8_t kBroker = 4;
  static constexpr int8_t kBrokerLogger = 8;
  static constexpr int8_t kClientMetrics = 16;
  static constexpr int8_t kGroup = 32;

  struct Resource {
    std::string name;
    int8_t type = kClientMetrics;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.type, {.since = 1}); }
  };

  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::vector<Resource> resources = {};
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.error_code), v(m.resources); }
};

struct ListConfigResourcesRequest {
  static constexpr int16_t kKey = 74;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = ListConfigResourcesResponse;

  std::vector<int8_t> types;  // none: all
  static void Fields(auto& m, auto& v) { v(m.types, {.since = 1}); }
};

}  // namespace jangada::server::kafka
