// Providers: the identity providers that a node trusts. It verifies a token on the workers, with
// its issuer's keys, fetches them again if the token needs that, and remembers good tokens.
//
// Any thread; nothing blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/config/issuer_config.h"
#include "server/security/oidc/grant_cache.h"
#include "server/security/oidc/key_keeper.h"
#include "server/security/oidc/verifier.h"
#include "server/security/worker_pool.h"

namespace jangada::server::security::oidc {

class Providers {
 public:
  static constexpr size_t kCacheBytes = 32 << 20;

  /// Asks no provider before it returns. `folder`, `refresh_ms`: see KeyKeeper. `workers` outlives
  /// this. `date_ms` is asked on the workers.
  Providers(const std::vector<IssuerConfig>& issuers, const std::string& folder, int64_t refresh_ms,
            WorkerPool& workers, std::function<int64_t()> date_ms);

  /// Null: the token is not known as one that is good now.
  GrantPtr Find(std::string_view token);

  /// `claimed_name`: see Verdict. kPermissionDenied; kUnavailable and kThrottled: no verdict.
  using Done = Callback<Result<GrantPtr>, std::string /*claimed_name*/>;
  /// `host` takes its turn at the workers. `done` runs on any thread, or at once.
  void Verify(const std::string& host, std::string token, Done done);

  /// Answers all who wait for keys; from now on, no token waits for any.
  void Stop();

  std::vector<IssuerStats> stats() const;

 private:
  struct Attempt {
    std::string host;
    std::string token;
    Done done;
    bool has_waited = false;  // for keys
  };

  void Submit(const std::shared_ptr<Attempt>& attempt);
  void Judge(const std::shared_ptr<Attempt>& attempt);
  Verdict VerifyWithPresentKeys(std::string_view token) const;

  WorkerPool& workers_;
  const std::function<int64_t()> date_ms_;
  GrantCache cache_{kCacheBytes};
  std::vector<std::unique_ptr<KeyKeeper>> keepers_;
};

}  // namespace jangada::server::security::oidc
