// SessionTable: the sessions of those who have signed in through the provider, in memory. It is
// bounded in number and bytes, and no principal can push out another's session. It belongs to one
// thread, and has no clock of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"
#include "server/console/sign_in/tokens.h"

namespace jangada::server::console {

/// Its principal and tokens change only through the table, which counts their bytes.
struct ProviderSession {
  std::string principal;
  Tokens tokens = {};
  int64_t used_us = 0;
  int64_t refresh_at_us = 0;
  int64_t usable_until_us = 0;  // the bearer
  Error outage = {};            // why the last refresh could not be made
};

struct SessionLimits {
  size_t sessions = 4096;
  size_t per_principal = 16;
  size_t bytes = 64 << 20;
  int64_t idle_us = int64_t{8} * 3600 * 1'000'000;
};

class SessionTable {
 public:
  explicit SessionTable(const SessionLimits& limits = {}) : limits_(limits) {}

  /// The random id of a new session. If the principal has its share, the one that it used least
  /// recently ends. kThrottled: the table is full.
  Result<std::string> Add(const std::string& principal, Tokens tokens, int64_t now_us);
  /// Counts as a use. Null: there is none, or it was idle for too long.
  ProviderSession* Find(const std::string& id, int64_t now_us);
  /// False: the tokens do not fit, and nothing has changed. REQUIRES: Find has returned `session`.
  bool Renew(ProviderSession& session, Tokens tokens, int64_t now_us);
  std::optional<ProviderSession> Take(const std::string& id);

 private:
  /// By the digest of the id, so that the time of a lookup tells nothing of an id.
  using Entries = std::map<std::string, ProviderSession>;

  Entries::iterator Erase(Entries::iterator entry);

  const SessionLimits limits_;
  Entries entries_;
  size_t bytes_ = 0;  // of the principals and tokens in `entries_`
};

}  // namespace jangada::server::console
