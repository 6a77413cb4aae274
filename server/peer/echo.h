// The call between nodes by which they measure their links.
#pragma once

namespace jangada::server {

/// It is answered with its own payload, by a thread of gRPC.
inline constexpr const char* kEchoMethod = "node.echo";

}  // namespace jangada::server
