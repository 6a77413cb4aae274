// Credentials: the keys that sign requests to a bucket. They never go into a log or an error.
#pragma once

#include <string>

namespace jangada::storage {

struct Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token = {};  // empty: the keys are permanent

  friend bool operator==(const Credentials&, const Credentials&) = default;

  /// Both keys are there, and everything can stand in a header.
  bool IsWellFormed() const {
    for (const char c : access_key_id + session_token) {
      if (c <= ' ' || c > '~') return false;
    }
    return !access_key_id.empty() && !secret_access_key.empty();
  }
};

}  // namespace jangada::storage
