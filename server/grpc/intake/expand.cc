#include "server/grpc/intake/expand.h"

#include <google/protobuf/io/coded_stream.h>
#include <grpcpp/support/proto_buffer_reader.h>
#include <grpcpp/support/slice.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "storage/record_batch/codec.h"

namespace jangada::server::grpc_api {
namespace {

enum class Framing : uint8_t { kNone, kGzip, kZlib };

/// No Protobuf message begins as gzip does (RFC 1952): there is no wire type 7. One that begins as
/// zlib does (RFC 1950, with the window that gRPC's libraries use) has a number in field 15 first.
Framing FramingOf(grpc::ByteBuffer& wire) {
  constexpr int kZlibCheck = 31;
  std::array<uint8_t, 2> first{};
  if (wire.Length() < first.size()) return Framing::kNone;
  grpc::ProtoBufferReader reader(&wire);
  google::protobuf::io::CodedInputStream in(&reader);
  if (!in.ReadRaw(first.data(), first.size())) return Framing::kNone;
  if (first[0] == 0x1f && first[1] == 0x8b) return Framing::kGzip;
  const bool is_zlib = first[0] == 0x78 && (first[0] << 8 | first[1]) % kZlibCheck == 0;
  return is_zlib ? Framing::kZlib : Framing::kNone;
}

grpc::ByteBuffer BufferOf(std::string bytes) {
  auto* owned = new std::string(std::move(bytes));
  const grpc::Slice slice(
      owned->data(), owned->size(), [](void* text) { delete static_cast<std::string*>(text); },
      owned);
  return {&slice, 1};
}

}  // namespace

bool IsCostlyToRead(grpc::ByteBuffer& wire) {
  return wire.Length() > kCheapRequestBytes || FramingOf(wire) != Framing::kNone;
}

grpc::Status Expand(grpc::ByteBuffer& wire, size_t max_bytes) {
  const Framing framing = FramingOf(wire);
  grpc::Slice flat;
  if (framing == Framing::kNone || !wire.DumpToSingleSlice(&flat).ok()) return {};
  const std::string_view bytes(reinterpret_cast<const char*>(flat.begin()), flat.size());
  Result<std::string> plain =
      framing == Framing::kGzip ? storage::Decompress(storage::Compression::kGzip, bytes, max_bytes)
                                : storage::DecompressZlib(bytes, max_bytes);
  if (plain.ok()) {
    grpc::ByteBuffer expanded = BufferOf(*std::move(plain));
    wire.Swap(&expanded);
    return {};
  }
  if (plain.error().code == ErrorCode::kRecordTooLarge) {
    return {grpc::StatusCode::RESOURCE_EXHAUSTED, "The compressed request expands to more than " +
                                                      std::to_string(max_bytes) +
                                                      " bytes: send a smaller one."};
  }
  if (framing == Framing::kZlib) return {};  // it only begins so, or its parser will refuse it
  return {grpc::StatusCode::INVALID_ARGUMENT,
          "The request is not valid gzip data: send it again, or without compression."};
}

}  // namespace jangada::server::grpc_api
