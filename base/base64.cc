#include "base/base64.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>

#include "base/compat/abseil_strings.h"

namespace jangada {

std::string Base64(std::string_view bytes) { return absl::Base64Escape(ToAbseil(bytes)); }

std::optional<std::string> FromBase64(std::string_view text) {
  std::string bytes;
  if (!absl::Base64Unescape(ToAbseil(text), &bytes)) return std::nullopt;
  // Abseil skips whitespace and unused bits, so that one token would have many spellings.
  const std::string padded = Base64(bytes);
  const std::string_view unpadded = std::string_view(padded).substr(0, padded.find('='));
  if (text != padded && text != unpadded) return std::nullopt;
  return bytes;
}

std::string UrlSafeBase64(std::string_view bytes) {
  return absl::WebSafeBase64Escape(ToAbseil(bytes));
}

std::optional<std::string> FromUrlSafeBase64(std::string_view text) {
  return FromBase64(absl::StrReplaceAll(ToAbseil(text), {{"-", "+"}, {"_", "/"}}));
}

}  // namespace jangada
