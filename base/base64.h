// Base64 (RFC 4648), for bytes that are no text. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace jangada {

/// With padding.
std::string Base64(std::string_view bytes);

/// With or without padding; nullopt for anything that Base64 would not write.
std::optional<std::string> FromBase64(std::string_view text);

/// With `-` and `_` for `+` and `/`, and without padding (section 5).
std::string UrlSafeBase64(std::string_view bytes);
/// As FromBase64, in either alphabet.
std::optional<std::string> FromUrlSafeBase64(std::string_view text);

}  // namespace jangada
