// From the command line's settings to the library's source of tokens: a file, client credentials,
// or the session of `jangada login`. It reads files, and may ask a node for its provider.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/admin/auth.h"
#include "client/cli/settings/profile.h"
#include "jangada/options.h"

namespace jangada::client {

/// Whether a user, a token file or a client's secret is given. These come before a session.
bool NamesIdentity(const SecuritySettings& settings);

/// A client's secret without its id belongs to the client through which people log in.
bool HasSecretOfLogin(const SecuritySettings& settings);
/// That secret; empty: there is none.
Result<std::string> ReadSecretOfLogin(const SecuritySettings& settings);

/// Adds the source to `options`, if there is one. `may_block`: the secret may be standard input.
Status AddTokenSource(const Connection& connection, int64_t timeout_ms, bool may_block,
                      SecurityOptions* options);

/// The same for a command that chooses its nodes by itself, so that no node names the provider and
/// no session applies.
Status AddNamedTokenSource(const SecuritySettings& settings, bool may_block,
                           SecurityOptions* options);

/// Asks a node where to log in: only over a connection that a token may take, since a false answer
/// would send a secret elsewhere. `tls` has no credentials but a certificate.
Result<LoginView> AskForProvider(const std::vector<std::string>& bootstrap, SecurityOptions tls,
                                 int64_t timeout_ms);

/// Empty for an empty path.
std::string AbsolutePath(const std::string& path);

}  // namespace jangada::client
