#include "base/uuid.h"

#include <algorithm>
#include <charconv>

#include "base/text.h"

namespace jangada {
namespace {

bool IsDash(size_t position) {
  return position == 8 || position == 13 || position == 18 || position == 23;
}

}  // namespace

Uuid Uuid::Make(Random& random) {
  Uuid id;
  for (size_t i = 0; i < 16; i += 8) {
    const uint64_t word = random.Next();
    for (size_t j = 0; j < 8; ++j) id.bytes_[i + j] = static_cast<uint8_t>(word >> (8 * j));
  }
  id.bytes_[6] = (id.bytes_[6] & 0x0f) | 0x40;  // version 4, variant 1 (RFC 4122, 4.4)
  id.bytes_[8] = (id.bytes_[8] & 0x3f) | 0x80;
  return id;
}

std::optional<Uuid> Uuid::FromRaw(std::string_view raw) {
  if (raw.size() != 16) return std::nullopt;
  Uuid id;
  std::copy(raw.begin(), raw.end(), id.bytes_.begin());
  return id;
}

std::optional<Uuid> Uuid::Parse(std::string_view text) {
  if (text.size() != 36) return std::nullopt;
  Uuid id;
  size_t byte = 0;
  for (size_t i = 0; i < text.size();) {
    if (IsDash(i)) {
      if (text[i] != '-') return std::nullopt;
      ++i;
      continue;
    }
    const char* const end = text.data() + i + 2;
    if (std::from_chars(end - 2, end, id.bytes_[byte++], 16).ptr != end) return std::nullopt;
    i += 2;
  }
  return id;
}

std::string Uuid::ToString() const {
  std::string text = Hex({reinterpret_cast<const char*>(bytes_.data()), bytes_.size()});
  for (const size_t dash : {8U, 13U, 18U, 23U}) text.insert(dash, 1, '-');
  return text;
}

}  // namespace jangada
