// The channel arguments by which gRPC gives up a silent peer, and keeps a busy one. Pure.
//
// Current versions take GRPC_ARG_KEEPALIVE_TIMEOUT_MS, but wait for a timeout of their own, a
// minute by default (grpc/grpc#39239). That one also holds for the pings by which gRPC measures the
// bandwidth, whose answers wait behind megabytes on a slow line. So those pings are turned off, and
// the flow-control window that they would adjust is fixed. A keepalive ping is sent only when
// nothing has come in.
#pragma once

#include <grpc/grpc.h>
#include <grpcpp/version_info.h>

#include <utility>
#include <vector>

namespace jangada::compat {

/// More than Linux keeps in flight on one connection by default, so the window limits no line.
inline constexpr int kGrpcWindowBytes = 16 << 20;
/// A payload that spans two HTTP/2 frames must be copied; gRPC's own have 16 KiB.
inline constexpr int kGrpcFrameBytes = 4 << 20;

/// {name, value}. `window_bytes`: what a stream may receive before it is read.
inline std::vector<std::pair<const char*, int>> GrpcKeepaliveTimeout(
    int timeout_ms, int window_bytes = kGrpcWindowBytes) {
  if (GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 51) {
    return {{GRPC_ARG_KEEPALIVE_TIMEOUT_MS, timeout_ms}};
  }
  return {{GRPC_ARG_KEEPALIVE_TIMEOUT_MS, timeout_ms},
          {"grpc.http2.ping_timeout_ms", timeout_ms},
          {GRPC_ARG_HTTP2_BDP_PROBE, 0},
          {GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, window_bytes},
          {GRPC_ARG_HTTP2_MAX_FRAME_SIZE, kGrpcFrameBytes}};
}

}  // namespace jangada::compat
