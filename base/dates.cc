#include "base/dates.h"

#include <absl/time/time.h>

#include "base/compat/abseil_strings.h"
#include "base/text.h"

namespace jangada {

std::string FormatUtc(std::string_view format, int64_t ms) {
  return absl::FormatTime(ToAbseil(format), absl::FromUnixMillis(ms), absl::UTCTimeZone());
}

std::optional<ParsedDate> ParseDate(std::string_view text) {
  // Abseil also takes "infinite-future", and reads 26-11-22 as the year 26.
  if (text.find('-') != 4 || ParseInteger(text.substr(0, 4)).value_or(0) < 1970)
    return std::nullopt;
  // A space in its format matches none too, so it would read 2026-11-114:30.
  if (text.find(':') < text.find_first_of(" Tt")) return std::nullopt;
  absl::Time time;
  const auto has_format = [&](const std::string& rest) {
    return absl::ParseTime("%Y-%m-%d" + rest, ToAbseil(text), &time, nullptr);
  };
  for (const std::string clock : {"%ET%H:%M:%E*S", " %H:%M:%E*S", "%ET%H:%M", " %H:%M"}) {
    if (has_format(clock + "%Ez")) return ParsedDate{absl::ToUnixMillis(time), true};
    if (has_format(clock)) return ParsedDate{absl::ToUnixMillis(time), false};
  }
  if (has_format("")) return ParsedDate{absl::ToUnixMillis(time), false};
  return std::nullopt;
}

}  // namespace jangada
