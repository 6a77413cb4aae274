// Frames as gRPC's buffers. Payloads leave as slices of their entries' memory, and arrive as slices
// of the buffers that gRPC read them into. Any thread.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "server/peer/wire.h"

namespace jangada::server {

/// gRPC reads a peer's connection into buffers of this size, each until it is full. A payload that
/// spans two of them must be copied; a slice of one keeps all of it in memory.
inline constexpr size_t kReadBufferBytes = 1 << 20;

grpc::ByteBuffer ToBuffer(const std::vector<Outgoing>& batch);
grpc::ByteBuffer ToBuffer(const google::protobuf::MessageLite& message);
/// False: `buffer` does not hold such a message.
bool FromBuffer(grpc::ByteBuffer* buffer, google::protobuf::MessageLite* message);

/// Decodes frames of append requests, and bounds the read buffers that their entries keep alive:
/// beyond the bound, payloads are copied. Entries may outlive it.
class AppendReceiver {
 public:
  static constexpr size_t kMaxPinnedSlices = (128 << 20) / kReadBufferBytes;
  /// A smaller slice is not worth a read buffer.
  static constexpr size_t kMinPinnedSliceBytes = 32 << 10;

  /// nullopt: it is another kind of frame, or malformed; wire::DecodeFrame decides.
  std::optional<wire::Incoming> Decode(NodeId from, NodeId to, const grpc::ByteBuffer& frame);

  size_t pinned_slices() const { return *pinned_; }

 private:
  /// What keeps the slice alive; null: its payloads are to be copied.
  std::shared_ptr<const void> Pin(const grpc::Slice& slice);

  const std::shared_ptr<std::atomic<size_t>> pinned_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace jangada::server
