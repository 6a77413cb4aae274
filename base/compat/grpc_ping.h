// The channel argument by which current versions of gRPC notice a silent peer. They take
// GRPC_ARG_KEEPALIVE_TIMEOUT_MS, but wait for this one, a minute by default (grpc/grpc#39239). Set
// both to the same value; gRPC 1.51 ignores this one.
#pragma once

namespace jangada::compat {

inline constexpr const char* kGrpcPingTimeoutMs = "grpc.http2.ping_timeout_ms";

}  // namespace jangada::compat
