#include "server/security/oidc/grant_cache.h"

#include <utility>

namespace jangada::server::security::oidc {
namespace {

size_t BytesOf(std::string_view token, const Grant& grant) {
  size_t bytes = token.size() + sizeof(Grant) + 2 * grant.principal.size();
  for (const std::string& group : *grant.groups) bytes += sizeof(std::string) + group.size();
  return bytes;
}

}  // namespace

GrantPtr GrantCache::Find(std::string_view token) {
  GrantPtr grant;
  {
    const std::lock_guard lock(mutex_);
    if (const auto found = recent_.find(token); found != recent_.end()) return found->second;
    if (const auto found = older_.find(token); found != older_.end()) grant = found->second;
  }
  if (grant) Put(token, grant);
  return grant;
}

void GrantCache::Put(std::string_view token, GrantPtr grant) {
  const size_t bytes = BytesOf(token, *grant);
  Grants forgotten;  // is freed outside the lock
  const std::lock_guard lock(mutex_);
  if (recent_bytes_ + bytes > max_bytes_ / 2) {
    forgotten = std::exchange(older_, std::exchange(recent_, {}));
    recent_bytes_ = 0;
  }
  if (recent_.insert_or_assign(std::string(token), std::move(grant)).second) recent_bytes_ += bytes;
}

}  // namespace jangada::server::security::oidc
