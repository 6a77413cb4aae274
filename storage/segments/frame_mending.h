// Mends one flipped bit in a frame's header or trailer, which would else hide all later frames. The
// CRC tells where the bit is. Other damage can look like one bit, so a second, independent check
// must fail without that bit and pass with it. No I/O; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "storage/segments/frame.h"

namespace jangada::storage {

/// The bit of `bytes` with which their CRC32C would be `crc`. Bit 0 is the lowest of the first
/// byte.
std::optional<size_t> FindFlippedBit(std::string_view bytes, uint32_t crc);

/// The header that differs from `bytes` in one bit. The caller confirms it by its place, and by the
/// CRC of its trailer.
std::optional<FrameHeader> MendFrameHeader(std::string bytes);

/// Judges a trailer without its CRC.
using TrailerCheck = std::function<bool(std::string_view trailer)>;

/// The trailer that has the CRC `crc`, if it differs from this one in one bit and `is_sound` tells
/// the two apart.
std::optional<std::string> MendTrailer(std::string trailer, uint32_t crc,
                                       const TrailerCheck& is_sound);

}  // namespace jangada::storage
