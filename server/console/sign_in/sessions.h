// Sessions: keeps the tokens of the sessions fresh. A session is refreshed only while it is used,
// and once at a time, because a provider may take a second use of a refresh token for theft. A
// refusal ends the session; an outage of the provider does not. The methods belong to `home`.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/executor.h"
#include "base/log_rate_limiter.h"
#include "base/result.h"
#include "server/console/sign_in/provider_client.h"
#include "server/console/sign_in/session_table.h"

namespace jangada::server::console {

class Sessions {
 public:
  /// Both outlive it.
  Sessions(ProviderClient& provider, Executor& home) : provider_(provider), home_(home) {}

  /// As SessionTable::Add.
  Result<std::string> Open(const std::string& principal, Tokens tokens);
  bool IsOpen(const std::string& id);
  /// The session, if it was open. Its tokens are not revoked.
  std::optional<ProviderSession> Close(const std::string& id) { return table_.Take(id); }
  /// Closes it and revokes its refresh token. The principal, if it was open.
  std::optional<std::string> SignOut(const std::string& id);

  /// The token for a call; it waits only if the present one has expired or is `refused`, which the
  /// node did not accept. kNotFound: the session has ended. Other errors may pass. Each is a
  /// sentence for the user.
  void GetBearer(const std::string& id, const std::string& refused,
                 Callback<Result<std::string>> done);

 private:
  struct Refresh {
    std::vector<Callback<Result<std::string>>> waiting;
    bool signed_out = false;  // meanwhile
  };

  void OnRefresh(const std::string& id, const std::string& principal, Result<Tokens> tokens);
  /// What the calls that waited get.
  Result<std::string> Apply(const std::string& id, Result<Tokens> tokens);

  ProviderClient& provider_;
  Executor& home_;
  SessionTable table_;
  std::map<std::string, Refresh> refreshes_;  // under way, by session id
  size_t waiting_ = 0;                        // in all of them
  LogRateLimiter log_limiter_;
};

}  // namespace jangada::server::console
