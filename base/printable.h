// Printable: text that others chose, made safe to show on a terminal or in a line of a log. Pure.
#pragma once

#include <string>
#include <string_view>

namespace jangada {

/// `bytes` as UTF-8 in which control characters, line separators and the marks that reverse the
/// direction of writing are spelled as in JSON: "\n", "\u001b". The ASCII characters in `kept`
/// stay.
std::string Printable(std::string_view bytes, std::string_view kept = {});

}  // namespace jangada
