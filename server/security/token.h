// Tokens: what a gRPC client shows in place of its password. A token names a user and an expiry,
// and is signed with the cluster's key together with the user's credentials. So every node can
// check it without state of its own, and it ends when the user is deleted or gets a new password.
// Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "server/security/security_state.h"

namespace jangada::server::security {

/// REQUIRES: `user` is of `state`.
std::string IssueToken(const SecurityState& state, const User& user, int64_t expires_at_ms);

/// The user's name. kPermissionDenied; kUnavailable for a token from a newer state than `state`.
Result<std::string> VerifyToken(const SecurityState& state, std::string_view token, int64_t now_ms);

}  // namespace jangada::server::security
