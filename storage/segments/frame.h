// The bytes of a frame: what one sync appends to a segment file. No I/O; any thread. Never changes
// silently: docs/internals/storage-format.md.
//
//   frame     header ‖ payloads ‖ trailer
//   trailer   length and CRC of each extent of the payloads ‖ rows for the database
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace jangada::storage {

/// Where a payload, or a part of one, lies.
struct Extent {
  uint64_t segment = 0;
  uint32_t offset = 0;
  uint32_t length = 0;
  uint32_t crc = 0;  // CRC32C of its bytes

  uint64_t end() const { return uint64_t{offset} + length; }
  friend bool operator==(const Extent&, const Extent&) = default;
};

/// The end of a frame. The next one begins there, or at the start of the next segment.
struct LogPosition {
  /// Random, drawn at each start and never shown to a client, so no record can imitate a header.
  uint64_t salt = 0;
  uint64_t frame = 0;  // its number
  uint64_t segment = 0;
  uint64_t offset = 0;
  friend bool operator==(const LogPosition&, const LogPosition&) = default;
};

std::string EncodeLogPosition(const LogPosition& position);
std::optional<LogPosition> DecodeLogPosition(std::string_view bytes);

inline constexpr size_t kFrameHeaderSize = 56;
inline constexpr size_t kTrailerBytesPerExtent = 8;

struct FrameHeader {
  uint64_t salt = 0;
  uint64_t number = 0;
  // A header names its own place, so neither a copy nor what a recycled file held counts.
  uint64_t segment = 0;
  uint32_t offset = 0;
  uint32_t flags = 0;  // none is defined; a frame with one is refused
  uint32_t payload_bytes = 0;
  uint32_t extents = 0;
  uint32_t row_bytes = 0;
  uint32_t trailer_crc = 0;

  uint64_t table_bytes() const { return uint64_t{extents} * kTrailerBytesPerExtent; }
  uint64_t trailer_bytes() const { return table_bytes() + row_bytes; }
  uint64_t size() const { return kFrameHeaderSize + payload_bytes + trailer_bytes(); }
  LogPosition end() const { return {salt, number, segment, offset + size()}; }
};

std::string EncodeFrameHeader(const FrameHeader& header);
/// The header at the start of `bytes`; nullopt if it is cut short or fails its checks.
std::optional<FrameHeader> DecodeFrameHeader(std::string_view bytes);
/// What every header with this salt begins with.
std::string FramePrefix(uint64_t salt);

/// Whether `payloads` are exactly the extents that a trailer's `table` lists.
bool PayloadsMatch(std::string_view payloads, std::string_view table);

}  // namespace jangada::storage
