// What a person's session asks of its provider: the next token, and its end. Blocks; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/oauth.h"
#include "client/cli/login/session_store.h"

namespace jangada::client {

enum class TokenKind : uint8_t { kAccess, kId };

/// Puts the provider's tokens into the session. Nodes read only JWTs, so the ID token also takes
/// the place of an opaque access token. kPermissionDenied: it is no JWT either.
Status AdoptTokens(const oauth::TokenAnswer& answer, TokenKind kind, LoginSession* session);

// `client_secret` is empty for a public client. A session does not store it.

/// For SecurityOptions::token_callback. Commands that run side by side share each refresh.
std::function<Result<AccessToken>()> SessionTokens(const SessionStore& store,
                                                   const ClusterBinding& cluster,
                                                   const std::string& client_secret);

/// RFC 7009. kFailedPrecondition: the provider does not offer it.
Status RevokeSession(const LoginSession& session, const std::string& client_secret,
                     int64_t timeout_ms);

}  // namespace jangada::client
