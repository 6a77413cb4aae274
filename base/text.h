// Common operations on text. Most are one call of Abseil, whose string_view is not the standard's
// in Debian 12. Case and whitespace are those of ASCII, whatever the locale. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace jangada {

/// The part of `text` without the whitespace around it.
std::string_view Trimmed(std::string_view text);
std::string LowerCase(std::string_view text);
std::string UpperCase(std::string_view text);
bool EqualsIgnoringCase(std::string_view one, std::string_view other);

/// Empty parts are kept, so there is at least one.
std::vector<std::string> SplitAt(std::string_view text, char separator);
/// The same, as parts of `text`.
std::vector<std::string_view> SplitIntoViews(std::string_view text, char separator);
/// The parts of `text` that whitespace separates.
std::vector<std::string_view> SplitIntoWords(std::string_view text);
std::string Joined(const std::vector<std::string>& parts, std::string_view between);

/// A decimal number, with a minus sign if it is negative, and nothing else.
std::optional<int64_t> ParseInteger(std::string_view text);
/// The same, but it may have a fraction or an exponent. It is finite.
std::optional<double> ParseNumber(std::string_view text);
/// "1,234,567"
std::string Grouped(int64_t number);
/// Two digits for each byte, in lower case.
std::string Hex(std::string_view bytes);

/// How many letters must be changed, added, left out, or swapped with their neighbour to make one
/// word of the other (optimal string alignment). Case is ignored.
size_t EditDistance(std::string_view one, std::string_view other);

}  // namespace jangada
