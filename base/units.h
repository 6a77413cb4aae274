// Sizes and lengths of time as people write them, on a command line or in a file. None is negative.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace jangada {

/// 4096, 64KiB, 64K (the same), 1MB (a million), 2G, ...
std::optional<int64_t> ParseBytes(std::string_view text);
/// 10 or 10s, 500ms, 2m or 2min, 1h30m, 7d, 1.5; in milliseconds.
std::optional<int64_t> ParseDuration(std::string_view text);

/// A value with a unit, such as "7d" or "1.5 GiB", as a whole number of `unit`: "bytes", "ms",
/// "minutes" or "hours". nullopt: it has no unit, or one that does not fit.
std::optional<int64_t> ConvertTo(std::string_view unit, std::string_view text);
bool IsTimeUnit(std::string_view unit);

}  // namespace jangada
