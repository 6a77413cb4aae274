// What a node has counted of logins and refusals since it started. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace jangada::server::security {

/// Of one identity provider.
struct IssuerStats {
  std::string issuer;
  size_t keys = 0;
  bool is_current = true;  // the last fetch of keys has not failed
  uint64_t good_fetches = 0;
  uint64_t failed_fetches = 0;
};

struct SecurityStats {
  uint64_t logins = 0;
  uint64_t failed_logins = 0;
  uint64_t throttled_logins = 0;
  uint64_t denied_requests = 0;
  uint64_t dropped_audit_lines = 0;
  std::vector<IssuerStats> issuers = {};
};

}  // namespace jangada::server::security
