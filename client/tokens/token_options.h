// The rules for a provider's token in a client's options: one source of tokens, and no token in
// plaintext but to loopback. Any thread.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/options.h"

namespace jangada::client {

bool HasTokenSource(const SecurityOptions& options);

/// kInvalidArgument. It reads no file.
Status CheckTokenOptions(const SecurityOptions& options);

/// Whether host:port names this machine's loopback interface.
bool IsLoopbackAddress(const std::string& address);

/// Whether a client that sends tokens to these nodes uses TLS. kInvalidArgument: TLS is turned off,
/// and an address is not loopback.
Result<bool> TokensNeedTls(const SecurityOptions& options,
                           const std::vector<std::string>& bootstrap);

/// Says why a token is not sent to `address`.
std::string PlaintextRefusal(const std::string& address);

}  // namespace jangada::client
