// AlterClientQuotas, key 49: sets and removes the quotas of users, client ids and addresses.
#pragma once

#include "server/kafka/protocol/messages/48_describe_client_quotas.h"
#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct AlterClientQuotasResponse {
  struct Entry {
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    std::vector<DescribeClientQuotasResponse::Entity> entity;
    static void Fields(auto& m, auto& v) {
      v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.entity);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Entry> entries;  // one for each of the request
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.entries); }
};

struct AlterClientQuotasRequest {
  static constexpr int16_t kKey = 49;
  static constexpr int16_t kFlexibleSince = 1;
  using Response = AlterClientQuotasResponse;

  struct Operation {
    std::string key;
    double value = 0;
    bool remove = false;
    static void Fields(auto& m, auto& v) { v(m.key), v(m.value), v(m.remove); }
  };
  struct Entry {
    std::vector<DescribeClientQuotasResponse::Entity> entity;  // a null name is the default
    std::vector<Operation> operations;
    static void Fields(auto& m, auto& v) { v(m.entity), v(m.operations); }
  };
  std::vector<Entry> entries;
  bool validate_only = false;
  static void Fields(auto& m, auto& v) { v(m.entries), v(m.validate_only); }
};

}  // namespace jangada::server::kafka
