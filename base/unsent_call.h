// What gRPC says only in words about a call that it has failed itself, above all whether the call
// certainly never left this process. Where the words change, the fate of a call is unknown, which
// is safe. A finished call's peer() proves nothing: gRPC forgets it when the call is cancelled or
// its deadline passes. Pure; any thread.
#pragma once

#include <string_view>

namespace jangada {

/// `message` is that of a status with the code UNAVAILABLE.
inline bool SaysNotResolved(std::string_view message) {
  return message.starts_with("DNS resolution failed") || message.starts_with("errors resolving");
}

/// `message` is that of a status with the code UNAVAILABLE.
inline bool SaysNotSent(std::string_view message) {
  return message.starts_with("failed to connect") || SaysNotResolved(message);
}

/// `message` is that of a status with the code RESOURCE_EXHAUSTED. False: the server's receive
/// buffers are full, or were a few seconds ago. It then resets new calls and calls under way alike.
inline bool SaysTooLarge(std::string_view message) {
  return message.find("larger than max") != std::string_view::npos ||
         message.find("metadata size exceeds") != std::string_view::npos;
}

}  // namespace jangada
