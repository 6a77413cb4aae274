// TokenSession: the provider's token under which a call runs. A stream's client may replace it by a
// newer one for the same principal and groups, which is verified while the stream goes on. A token
// that is refused ends the session. Once it has ended it stays so. Any thread.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "server/security/caller.h"
#include "server/security/oidc/grant.h"

namespace jangada::server::security {
class Security;
}

namespace jangada::server::grpc_api {

class TokenSession : public std::enable_shared_from_this<TokenSession> {
 public:
  /// Only Renew uses `security`, so a timer may hold the session after the node has stopped.
  TokenSession(security::Security& security, security::oidc::GrantPtr grant)
      : security_(security), grant_(std::move(grant)) {}

  security::oidc::GrantPtr grant() const;
  /// kPermissionDenied: the session has ended, and why.
  Status Check();
  /// One token is verified at a time, and only the newest waits for that.
  void Renew(const security::Caller& from, std::string token);
  /// `end` runs on a thread of gRPC within a second after the session has ended, if it still
  /// exists.
  void WhenEnded(Callback<> end);

 private:
  void VerifyNext(const security::Caller& from);
  void OnVerdict(const security::Caller& from, const Result<security::oidc::GrantPtr>& verdict);

  security::Security& security_;

  // Under mutex_.
  mutable std::mutex mutex_;
  security::oidc::GrantPtr grant_;
  std::optional<Error> end_;
  std::string next_token_;  // empty: none waits
  bool is_verifying_ = false;
};

}  // namespace jangada::server::grpc_api
