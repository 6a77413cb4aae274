#include "base/utf8.h"

#include <cstddef>
#include <cstdint>
#include <cstring>

namespace jangada {
namespace {

constexpr std::string_view kReplacement = "\xef\xbf\xbd";

/// The bytes of the letter that `text` begins with; 0: it begins with none.
size_t FirstLetter(std::string_view text) {
  const auto first = static_cast<uint8_t>(text.front());
  if (first < 0x80) return 1;
  if (first < 0xc2 || first > 0xf4) return 0;
  const size_t more = first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
  if (text.size() <= more) return 0;
  uint32_t letter = first & (0x3fU >> more);
  for (size_t k = 1; k <= more; ++k) {
    const auto next = static_cast<uint8_t>(text[k]);
    if ((next & 0xc0U) != 0x80) return 0;
    letter = letter << 6 | (next & 0x3fU);
  }
  const bool overlong = (more == 2 && letter < 0x800) || (more == 3 && letter < 0x10000);
  const bool none = letter > 0x10ffff || (letter >= 0xd800 && letter <= 0xdfff);
  return overlong || none ? 0 : more + 1;
}

bool BeginsWithAsciiWord(std::string_view text) {
  uint64_t word = 0;
  if (text.size() < sizeof word) return false;
  std::memcpy(&word, text.data(), sizeof word);
  return (word & 0x8080'8080'8080'8080) == 0;
}

}  // namespace

bool IsUtf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const size_t valid = BeginsWithAsciiWord(bytes) ? sizeof(uint64_t) : FirstLetter(bytes);
    if (valid == 0) return false;
    bytes.remove_prefix(valid);
  }
  return true;
}

std::string ToUtf8(std::string_view bytes) {
  if (IsUtf8(bytes)) return std::string(bytes);
  std::string text;
  while (!bytes.empty()) {
    const size_t letter = FirstLetter(bytes);
    text += letter == 0 ? kReplacement : bytes.substr(0, letter);
    bytes.remove_prefix(letter == 0 ? 1 : letter);
  }
  return text;
}

}  // namespace jangada
