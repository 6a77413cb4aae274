#include "storage/segments/frame.h"

#include "base/coding.h"
#include "base/crc32c.h"

namespace jangada::storage {
namespace {

constexpr std::string_view kMagic = "JFRM";

}  // namespace

std::string EncodeLogPosition(const LogPosition& position) {
  std::string bytes;
  for (const uint64_t field : {position.salt, position.frame, position.segment, position.offset}) {
    AppendBig(&bytes, field);
  }
  return bytes;
}

std::optional<LogPosition> DecodeLogPosition(std::string_view bytes) {
  ByteReader in(bytes);
  const LogPosition position{in.Big<uint64_t>(), in.Big<uint64_t>(), in.Big<uint64_t>(),
                             in.Big<uint64_t>()};
  return in.AtEnd() ? std::optional(position) : std::nullopt;
}

std::string FramePrefix(uint64_t salt) {
  std::string bytes(kMagic);
  AppendBig(&bytes, salt);
  return bytes;
}

std::string EncodeFrameHeader(const FrameHeader& header) {
  std::string bytes = FramePrefix(header.salt);
  bytes.reserve(kFrameHeaderSize);
  AppendBig(&bytes, header.number);
  AppendBig(&bytes, header.segment);
  for (const uint32_t field : {header.offset, header.flags, header.payload_bytes, header.extents,
                               header.row_bytes, header.trailer_crc}) {
    AppendBig(&bytes, field);
  }
  AppendBig(&bytes, Crc32c(bytes));
  return bytes;
}

std::optional<FrameHeader> DecodeFrameHeader(std::string_view bytes) {
  ByteReader in(bytes);
  if (bytes.size() < kFrameHeaderSize || in.Take(kMagic.size()) != kMagic) return std::nullopt;
  const FrameHeader header{.salt = in.Big<uint64_t>(),
                           .number = in.Big<uint64_t>(),
                           .segment = in.Big<uint64_t>(),
                           .offset = in.Big<uint32_t>(),
                           .flags = in.Big<uint32_t>(),
                           .payload_bytes = in.Big<uint32_t>(),
                           .extents = in.Big<uint32_t>(),
                           .row_bytes = in.Big<uint32_t>(),
                           .trailer_crc = in.Big<uint32_t>()};
  const uint32_t crc = Crc32c(bytes.substr(0, kFrameHeaderSize - sizeof(uint32_t)));
  return in.Big<uint32_t>() == crc ? std::optional(header) : std::nullopt;
}

bool PayloadsMatch(std::string_view payloads, std::string_view table) {
  ByteReader bytes(payloads);
  ByteReader extents(table);
  while (extents.remaining() > 0) {
    const std::string_view extent = bytes.Take(extents.Big<uint32_t>());
    if (Crc32c(extent) != extents.Big<uint32_t>()) return false;
  }
  return extents.AtEnd() && bytes.AtEnd();
}

}  // namespace jangada::storage
