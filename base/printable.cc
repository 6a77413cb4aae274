#include "base/printable.h"

#include <cstdint>

#include "base/utf8.h"

namespace jangada {
namespace {

bool ActsOnTerminal(uint32_t letter) {
  return letter < 0x20 || (letter >= 0x7f && letter <= 0x9f) ||
         (letter >= 0x2028 && letter <= 0x202e) || (letter >= 0x2066 && letter <= 0x2069);
}

std::string Escaped(uint32_t letter) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  if (letter == '\n') return "\\n";
  if (letter == '\r') return "\\r";
  if (letter == '\t') return "\\t";
  std::string text = "\\u";
  for (const uint32_t shift : {12U, 8U, 4U, 0U}) text += kDigits[letter >> shift & 0xfU];
  return text;
}

}  // namespace

std::string Printable(std::string_view bytes, std::string_view kept) {
  const std::string text = ToUtf8(bytes);
  std::string shown;
  shown.reserve(text.size());
  size_t copied = 0;  // letters that stay are copied in runs
  for (size_t at = 0; at < text.size();) {
    const size_t begin = at++;
    uint32_t letter = static_cast<uint8_t>(text[begin]);
    while (at < text.size() && (static_cast<uint8_t>(text[at]) & 0xc0U) == 0x80) ++at;
    if (at - begin > 1) letter &= 0x7fU >> (at - begin);
    for (size_t i = begin + 1; i < at; ++i) {
      letter = letter << 6U | (static_cast<uint8_t>(text[i]) & 0x3fU);
    }
    if (ActsOnTerminal(letter) && kept.find(text[begin]) == std::string_view::npos) {
      shown.append(text, copied, begin - copied).append(Escaped(letter));
      copied = at;
    }
  }
  shown.append(text, copied);
  return shown;
}

}  // namespace jangada
