#include "server/peer/frame_buffer.h"

#include <grpcpp/support/proto_buffer_reader.h>

#include <utility>

#include "base/check.h"
#include "server/peer/append_frame.h"

namespace jangada::server {
namespace {

/// Shares the memory until gRPC has sent it.
grpc::Slice ToSlice(Bytes bytes) {
  auto* const held = new Bytes(std::move(bytes));
  const auto release = [](void* sent) { delete static_cast<Bytes*>(sent); };
  return grpc::Slice(const_cast<char*>(held->data()), held->size(), release, held);
}

/// Is counted for as long as it lives.
class PinnedSlice {
 public:
  PinnedSlice(grpc::Slice slice, std::shared_ptr<std::atomic<size_t>> count)
      : slice_(std::move(slice)), count_(std::move(count)) {
    ++*count_;
  }
  ~PinnedSlice() { --*count_; }
  PinnedSlice(const PinnedSlice&) = delete;
  PinnedSlice& operator=(const PinnedSlice&) = delete;

 private:
  const grpc::Slice slice_;
  const std::shared_ptr<std::atomic<size_t>> count_;
};

}  // namespace

grpc::ByteBuffer ToBuffer(const std::vector<Outgoing>& batch) {
  std::optional<std::vector<Bytes>> pieces = wire::EncodeAppendFrame(batch);
  if (!pieces) {
    v1::PeerFrame frame;
    wire::EncodeFrame(batch, &frame);
    return ToBuffer(frame);
  }
  std::vector<grpc::Slice> slices;
  slices.reserve(pieces->size());
  for (Bytes& piece : *pieces) slices.push_back(ToSlice(std::move(piece)));
  return grpc::ByteBuffer(slices.data(), slices.size());
}

grpc::ByteBuffer ToBuffer(const google::protobuf::MessageLite& message) {
  grpc::Slice slice(message.ByteSizeLong());
  CHECK(message.SerializeWithCachedSizesToArray(const_cast<uint8_t*>(slice.begin())) ==
        slice.end());
  return grpc::ByteBuffer(&slice, 1);
}

bool FromBuffer(grpc::ByteBuffer* buffer, google::protobuf::MessageLite* message) {
  grpc::ProtoBufferReader reader(buffer);
  return reader.status().ok() && message->ParseFromZeroCopyStream(&reader);
}

std::optional<wire::Incoming> AppendReceiver::Decode(NodeId from, NodeId to,
                                                     const grpc::ByteBuffer& frame) {
  std::vector<grpc::Slice> slices;
  if (!frame.Dump(&slices).ok()) return std::nullopt;
  std::vector<wire::FramePiece> pieces;
  pieces.reserve(slices.size());
  for (const grpc::Slice& slice : slices) {
    pieces.push_back({{reinterpret_cast<const char*>(slice.begin()), slice.size()}, Pin(slice)});
  }
  auto messages = wire::DecodeAppendFrame(from, to, pieces);
  if (!messages) return std::nullopt;
  return wire::Incoming{.messages = *std::move(messages)};
}

std::shared_ptr<const void> AppendReceiver::Pin(const grpc::Slice& slice) {
  if (slice.size() < kMinPinnedSliceBytes || *pinned_ >= kMaxPinnedSlices) return nullptr;
  return std::make_shared<PinnedSlice>(slice, pinned_);
}

}  // namespace jangada::server
