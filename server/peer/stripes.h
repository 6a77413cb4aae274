// Stripes: the frames of a stream between nodes take turns on several calls of its connection
// (peer.proto), which the receiver reads in the same turns.
//
// gRPC 1.51 sends a window update as soon as a call is read again after a message. That is a packet
// and a wake-up on each side, nearly as much as a small frame costs. While a call is not read, its
// update waits for the connection's next write. So one packet carries the updates of all stripes.
#pragma once

#include <cstddef>

namespace jangada::server {

// All of these are part of the protocol.
inline constexpr size_t kStripes = 8;
inline constexpr char kStreamMetadata[] = "jangada-stream";
inline constexpr char kStripeMetadata[] = "jangada-stripe";
/// Each stripe has a window of its own for what waits unread at the receiver. Larger frames stay on
/// their stripe, so a run of them fills one window, not eight.
inline constexpr size_t kSmallFrameBytes = 64 << 10;

/// The stripe of the frame that follows one of `frame_bytes`.
constexpr size_t NextStripe(size_t stripe, size_t frame_bytes) {
  return frame_bytes <= kSmallFrameBytes ? (stripe + 1) % kStripes : stripe;
}

}  // namespace jangada::server
