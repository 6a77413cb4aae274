#include "storage/segments/frame_mending.h"

#include "base/crc32c.h"

namespace jangada::storage {
namespace {

constexpr uint32_t kReflectedPolynomial = 0x82f63b78;  // of CRC32C

void Flip(size_t bit, std::string* bytes) {
  char& byte = (*bytes)[bit / 8];
  byte = static_cast<char>(byte ^ (1 << (bit % 8)));
}

}  // namespace

// A CRC is linear: how a bit changes it depends only on that bit's distance from the end.
std::optional<size_t> FindFlippedBit(std::string_view bytes, uint32_t crc) {
  const uint32_t syndrome = Crc32c(bytes) ^ crc;
  uint32_t change = 1;
  for (size_t bit = 8 * bytes.size(); bit-- > 0;) {
    change = (change >> 1) ^ ((change & 1) != 0 ? kReflectedPolynomial : 0);
    if (change == syndrome) return bit;
  }
  return std::nullopt;
}

std::optional<FrameHeader> MendFrameHeader(std::string bytes) {
  for (size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    Flip(bit, &bytes);
    const std::optional<FrameHeader> header = DecodeFrameHeader(bytes);
    if (header && header->flags == 0) return header;
    Flip(bit, &bytes);
  }
  return std::nullopt;
}

std::optional<std::string> MendTrailer(std::string trailer, uint32_t crc,
                                       const TrailerCheck& is_sound) {
  const std::optional<size_t> bit = FindFlippedBit(trailer, crc);
  if (!bit || is_sound(trailer)) return std::nullopt;
  Flip(*bit, &trailer);
  if (!is_sound(trailer)) return std::nullopt;
  return trailer;
}

}  // namespace jangada::storage
