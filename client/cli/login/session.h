// What a person's session asks of its provider: the next token, and its end. Blocks; any thread.
#pragma once

#include <cstdint>
#include <functional>

#include "base/oauth.h"
#include "client/cli/login/session_store.h"

namespace jangada::client {

/// Puts the provider's tokens into the session. Nodes read only JWTs, so the ID token takes the
/// place of an opaque access token. kPermissionDenied: neither is one.
Status AdoptTokens(const oauth::TokenAnswer& answer, LoginSession* session);

/// For SecurityOptions::token_callback. Commands that run side by side share each refresh.
std::function<Result<AccessToken>()> SessionTokens(const SessionStore& store,
                                                   const ClusterBinding& cluster);

/// RFC 7009. kFailedPrecondition: the provider does not offer it.
Status RevokeSession(const LoginSession& session, int64_t timeout_ms);

}  // namespace jangada::client
