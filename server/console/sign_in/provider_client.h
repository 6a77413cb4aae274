// ProviderClient: the console's requests to the identity provider, on threads of its own. Those
// that a stranger can cause have other threads than those of sessions, and callers take turns.
//
// The methods belong to `home`, and each `done` runs there. An error is a phrase that quotes no
// token, code or secret. kUnavailable and kThrottled may pass; any other is a refusal.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/executor.h"
#include "base/oauth.h"
#include "base/result.h"
#include "server/console/sign_in/provider_options.h"
#include "server/console/sign_in/tokens.h"
#include "server/security/worker_pool.h"

namespace jangada::server::console {

class ProviderClient {
 public:
  /// Both outlive it.
  ProviderClient(const ProviderOptions& options, Executor& home);
  /// Ends the requests under way within 0.1 s. REQUIRES: `home` has stopped.
  ~ProviderClient();

  /// Makes endpoints() current, and so finds out whether the provider answers. It asks at most once
  /// a second.
  void Discover(Callback<Status> done);
  /// As they were last discovered; empty before that.
  const oauth::Endpoints& endpoints() const { return endpoints_; }

  // These never call `done` before they return. `caller` chooses the turn.

  struct Code {
    std::string code;
    std::string redirect_uri;
    std::string verifier;
    std::string nonce;
  };
  void Redeem(const std::string& caller, const Code& code, Callback<Result<Tokens>> done);
  void Refresh(const std::string& caller, const std::string& refresh_token,
               Callback<Result<Tokens>> done);
  /// If there is such a token, and an endpoint for it. A failure is logged.
  void Revoke(const std::string& caller, const std::string& refresh_token);

 private:
  template <class T>
  void Ask(security::WorkerPool& pool, const std::string& caller, CallbackOf<Result<T>()> request,
           Callback<Result<T>> done);
  void OnDiscovery(Result<oauth::Endpoints> found);
  /// It blocks. `secret`: what the grant redeems.
  Result<oauth::TokenAnswer> Grant(const std::string& url, const http::Form& grant,
                                   const std::string& secret) const;

  const ProviderOptions& options_;
  Executor& home_;
  std::atomic<bool> stopping_ = false;
  const http::Settings settings_;

  oauth::Endpoints endpoints_;
  Status discovery_;  // the last one's outcome
  int64_t discover_again_us_ = 0;
  std::vector<Callback<Status>> awaiting_discovery_;  // not empty while one is under way

  security::WorkerPool for_strangers_;
  security::WorkerPool for_sessions_;
};

inline bool MayPass(const Error& error) {
  return error.code == ErrorCode::kUnavailable || error.code == ErrorCode::kThrottled;
}

}  // namespace jangada::server::console
