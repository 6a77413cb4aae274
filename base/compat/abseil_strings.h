// Debian 12's Abseil has a string_view of its own; newer ones use the standard's.
#pragma once

#include <absl/strings/string_view.h>

#include <string_view>

namespace jangada {

inline absl::string_view ToAbseil(std::string_view text) { return {text.data(), text.size()}; }
inline std::string_view FromAbseil(absl::string_view text) { return {text.data(), text.size()}; }

}  // namespace jangada
