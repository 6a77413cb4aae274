// The calls of the service Quotas (quota.proto), at any node. Blocks; one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/client.h"

namespace jangada::client {

/// As the message Quota.
struct QuotaView {
  std::optional<std::string> user = {};  // empty: the default
  std::optional<std::string> client_id = {};
  std::optional<int64_t> produce = {};  // bytes a second
  std::optional<int64_t> fetch = {};
};

/// Errors: the service's.
struct QuotaCalls {
  Result<std::vector<QuotaView>> List() const;
  /// A rate that is absent stays as it is; 0 removes it.
  Status Alter(const QuotaView& change) const;
  /// Changes nothing, and fails as Alter would for what it is given. kUnsupportedVersion from an
  /// older node.
  Status Preview(const QuotaView& change) const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client
