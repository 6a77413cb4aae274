// GrantCache: the tokens that were verified lately, so that a signature is checked once and not for
// each call. Past its size it forgets the half that was used least recently. Any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

#include "server/security/oidc/grant.h"

namespace jangada::server::security::oidc {

class GrantCache {
 public:
  /// `max_bytes`: of tokens and their groups.
  explicit GrantCache(size_t max_bytes) : max_bytes_(max_bytes) {}

  /// Null: it is not known. The grant may have expired.
  GrantPtr Find(std::string_view token);
  void Put(std::string_view token, GrantPtr grant);

 private:
  struct Hash : std::hash<std::string_view> {
    using is_transparent = void;  // NOLINT(readability-identifier-naming): the library's name
  };
  using Grants = std::unordered_map<std::string, GrantPtr, Hash, std::equal_to<>>;

  const size_t max_bytes_;
  std::mutex mutex_;
  Grants recent_;
  Grants older_;
  size_t recent_bytes_ = 0;
};

}  // namespace jangada::server::security::oidc
