// AlterUserScramCredentials, key 51: sets and deletes passwords, which the client has hashed.
#pragma once

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct AlterUserScramCredentialsResponse {
  struct Result {
    std::string user;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    static void Fields(auto& m, auto& v) {
      v(m.user), v(m.error_code), v(m.error_message, {.nullable_since = 0});
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Result> results;  // one for each user
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.results); }
};

struct AlterUserScramCredentialsRequest {
  static constexpr int16_t kKey = 51;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = AlterUserScramCredentialsResponse;

  struct Deletion {
    std::string name;
    int8_t mechanism = 0;  // 1: SCRAM-SHA-256, 2: SCRAM-SHA-512
    static void Fields(auto& m, auto& v) { v(m.name), v(m.mechanism); }
  };
  struct Upsertion {
    std::string name;
    int8_t mechanism = 0;
    int32_t iterations = 0;
    Bytes salt;
    Bytes salted_password;
    static void Fields(auto& m, auto& v) {
      v(m.name), v(m.mechanism), v(m.iterations), v(m.salt), v(m.salted_password);
    }
  };
  std::vector<Deletion> deletions;
  std::vector<Upsertion> upsertions;
  static void Fields(auto& m, auto& v) { v(m.deletions), v(m.upsertions); }
};

}  // namespace jangada::server::kafka
