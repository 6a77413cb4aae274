// Whether a failed gRPC call certainly never left this process. gRPC says so only in words; where
// these change, the fate of a call is unknown, which is safe. A finished call's peer() proves
// nothing: gRPC forgets it when the call is cancelled or its deadline passes. Pure; any thread.
#pragma once

#include <string_view>

namespace jangada {

/// `message` is that of a status with the code UNAVAILABLE.
inline bool SaysNotSent(std::string_view message) {
  return message.starts_with("failed to connect") || message.starts_with("DNS resolution failed");
}

}  // namespace jangada
