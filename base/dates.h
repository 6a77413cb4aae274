// Dates as text, by Abseil. Times are milliseconds since 1970. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace jangada {

/// `format` is that of strftime; %E3S gives the seconds with three decimals.
std::string FormatUtc(std::string_view format, int64_t ms);

struct ParsedDate {
  int64_t ms = 0;
  bool has_zone = false;  // if not, it was read as UTC
};

/// RFC 3339 from 1970 on: 2026-11-22T04:00:00.5+02:00. The zone, the seconds or the whole time may
/// be left out, and a space may stand for the T.
std::optional<ParsedDate> ParseDate(std::string_view text);

}  // namespace jangada
