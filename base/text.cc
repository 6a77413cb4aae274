#include "base/text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/compat/abseil_strings.h"

namespace jangada {
namespace {

template <class Parts>
std::vector<std::string_view> ViewsOf(const Parts& parts) {
  std::vector<std::string_view> views;
  for (const absl::string_view part : parts) views.push_back(FromAbseil(part));
  return views;
}

template <class T>
std::optional<T> ParseWhole(std::string_view text) {
  T number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

}  // namespace

std::string_view Trimmed(std::string_view text) {
  return FromAbseil(absl::StripAsciiWhitespace(ToAbseil(text)));
}

std::string LowerCase(std::string_view text) { return absl::AsciiStrToLower(ToAbseil(text)); }
std::string UpperCase(std::string_view text) { return absl::AsciiStrToUpper(ToAbseil(text)); }

bool EqualsIgnoringCase(std::string_view one, std::string_view other) {
  return absl::EqualsIgnoreCase(ToAbseil(one), ToAbseil(other));
}

std::vector<std::string> SplitAt(std::string_view text, char separator) {
  const std::vector<std::string_view> parts = SplitIntoViews(text, separator);
  return {parts.begin(), parts.end()};
}

std::vector<std::string_view> SplitIntoViews(std::string_view text, char separator) {
  if (text.empty()) return {text};  // Abseil finds no part in a view of a null pointer
  return ViewsOf(absl::StrSplit(ToAbseil(text), separator));
}

std::vector<std::string_view> SplitIntoWords(std::string_view text) {
  return ViewsOf(absl::StrSplit(ToAbseil(text), absl::ByAnyChar(" \t\r\n"), absl::SkipEmpty()));
}

std::string Joined(const std::vector<std::string>& parts, std::string_view between) {
  return absl::StrJoin(parts, ToAbseil(between));
}

std::optional<int64_t> ParseInteger(std::string_view text) { return ParseWhole<int64_t>(text); }

std::optional<double> ParseNumber(std::string_view text) {
  const auto number = ParseWhole<double>(text);
  return number && std::isfinite(*number) ? number : std::nullopt;
}

std::string Grouped(int64_t number) {
  std::string text = std::to_string(number);
  const size_t first_group_end = number < 0 ? 4 : 3;
  for (size_t end = text.size(); end > first_group_end; end -= 3) text.insert(end - 3, ",");
  return text;
}

std::string Hex(std::string_view bytes) { return absl::BytesToHexString(ToAbseil(bytes)); }

size_t EditDistance(std::string_view one, std::string_view other) {
  const std::string from = LowerCase(one), to = LowerCase(other);
  // Row i: the distances of the first i letters of `from` to each beginning of `to`.
  std::vector<size_t> before_last, last(to.size() + 1), row(to.size() + 1);
  for (size_t j = 0; j <= to.size(); ++j) last[j] = j;
  for (size_t i = 1; i <= from.size(); ++i) {
    row[0] = i;
    for (size_t j = 1; j <= to.size(); ++j) {
      const bool same = from[i - 1] == to[j - 1];
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + (same ? 0 : 1)});
      const bool swapped = i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1];
      if (swapped) row[j] = std::min(row[j], before_last[j - 2] + 1);
    }
    before_last = last;
    last = row;
  }
  return last[to.size()];
}

}  // namespace jangada
