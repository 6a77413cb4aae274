// Sizes, lengths of time and counts, as messages for people show them. Pure.
#pragma once

#include <array>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <string>

#include "base/text.h"

namespace jangada {

/// With so many digits after the point.
inline std::string Fixed(double number, int digits) {
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%.*f", digits, number);
  return text.data();
}

/// "64 KiB", "1.5 MiB"; whole numbers of bytes below 1 KiB.
inline std::string BytesText(int64_t bytes) {
  constexpr std::array<const char*, 4> kUnits{" B", " KiB", " MiB", " GiB"};
  auto value = static_cast<double>(bytes);
  size_t unit = 0;
  for (; value >= 1024 && unit + 1 < kUnits.size(); ++unit) value /= 1024;
  const bool whole = value == std::floor(value);
  return Fixed(value, whole ? 0 : 1) + kUnits[unit];
}

/// "500ms", "10s", "2m", "1h30m", "24h", "7d".
inline std::string DurationText(int64_t ms) {
  if (ms % 1000 != 0) return std::to_string(ms) + "ms";
  const int64_t seconds = ms / 1000;
  if (seconds < 60) return std::to_string(seconds) + "s";
  constexpr int64_t kDay = 86'400;
  if (seconds > kDay && seconds % kDay == 0) return std::to_string(seconds / kDay) + "d";
  std::string text;
  if (seconds >= 3600) text += std::to_string(seconds / 3600) + "h";
  if (seconds / 60 % 60 != 0) text += std::to_string(seconds / 60 % 60) + "m";
  if (seconds % 60 != 0) text += std::to_string(seconds % 60) + "s";
  return text;
}

/// "1 node", "3 nodes"
inline std::string Counted(int64_t count, const std::string& noun) {
  return Grouped(count) + " " + noun + (count == 1 ? "" : "s");
}

}  // namespace jangada
