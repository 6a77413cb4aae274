// What a node has counted of logins and refusals since it started. Plain values.
#pragma once

#include <cstdint>

namespace jangada::server::security {

struct SecurityStats {
  uint64_t logins = 0;
  uint64_t failed_logins = 0;
  uint64_t throttled_logins = 0;
  uint64_t denied_requests = 0;
  uint64_t dropped_audit_lines = 0;
};

}  // namespace jangada::server::security
