// DescribeUserScramCredentials, key 50: the SCRAM mechanisms that users have a password for.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct DescribeUserScramCredentialsResponse {
  struct Credential {
    int8_t mechanism = 0;  // 1: SCRAM-SHA-256, 2: SCRAM-SHA-512
    int32_t iterations = 0;
    static void Fields(auto& m, auto& v) { v(m.mechanism), v(m.iterations); }
  };
  struct Result {
    std::string user;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    std::vector<Credential> credentials;
    static void Fields(auto& m, auto& v) {
      v(m.user), v(m.error_code), v(m.error_message, {.nullable_since = 0}), v(m.credentials);
    }
  };
  int32_t throttle_time_ms = 0;
  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::vector<Result> results;
  static void Fields(auto& m, auto& v) {
    v(m.throttle_time_ms), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    v(m.results);
  }
};

struct DescribeUserScramCredentialsRequest {
  static constexpr int16_t kKey = 50;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = DescribeUserScramCredentialsResponse;

  struct User {
    std::string name;
    static void Fields(auto& m, auto& v) { v(m.name); }
  };
  std::optional<std::vector<User>> users;  // null or empty: all
  static void Fields(auto& m, auto& v) { v(m.users, {.nullable_since = 0}); }
};

}  // namespace jangada::server::kafka
