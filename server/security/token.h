// Tokens: what a gRPC client shows in place of its password. A token names a user and an expiry,
// and is signed with the cluster's key together with the user's credentials. So every node can
// check it without state of its own, and it ends when the user is deleted or gets a new password.
// Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "base/result.h"
#include "server/security/security_state.h"

namespace jangada::server::security {

/// Whether it looks like one of these, and so like none of an identity provider.
bool IsLocalToken(std::string_view token);

/// REQUIRES: `user` is of `state`.
std::string IssueToken(const SecurityState& state, const User& user, int64_t expires_at_ms);

/// The user's name. kPermissionDenied; kUnavailable for a token from a newer state than `state`.
Result<std::string> VerifyToken(const SecurityState& state, std::string_view token, int64_t now_ms);

/// Whether a token that lives for `lifetime_ms` was issued within seconds of `now_ms`. Only then
/// may a node that does not know its state merely lag: an older one is from before a restore.
/// REQUIRES: VerifyToken could read it.
bool WasJustIssued(std::string_view token, int64_t lifetime_ms, int64_t now_ms);

/// The answer that makes a client log in again.
Error InvalidToken();

/// Whose token it says it is, which proves nothing; empty if that cannot be read.
std::string ClaimedUserOfToken(std::string_view token);

/// VerifyToken for every request: it remembers the good tokens of a state, because computing the
/// signature is a noticeable part of a small request. Any thread.
class TokenCache {
 public:
  Result<std::string> Verify(const std::shared_ptr<const SecurityState>& state,
                             std::string_view token, int64_t now_ms);

 private:
  struct Slot {
    std::mutex mutex;
    std::weak_ptr<const SecurityState> state;
    std::string token;
    std::string user;
    int64_t expires_at_ms = 0;
  };
  std::array<Slot, 1'024> slots_;  // by the token's hash
};

}  // namespace jangada::server::security
