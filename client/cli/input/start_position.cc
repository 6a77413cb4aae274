#include "client/cli/input/start_position.h"

#include <algorithm>
#include <ctime>
#include <optional>
#include <string>

#include "base/dates.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

/// An offset, a count, milliseconds: never negative.
std::optional<int64_t> ParseCount(std::string_view text) {
  const auto number = ParseInteger(text);
  return number && *number >= 0 ? number : std::nullopt;
}

/// A time without a zone is local. Abseil would ignore a TZ that gives a rule and names no file.
std::optional<int64_t> ParseTime(std::string_view text) {
  const std::optional<ParsedDate> date = ParseDate(text);
  if (!date) return std::nullopt;
  if (date->has_zone) return date->ms;
  const std::time_t seconds = date->ms / 1000;
  std::tm local{};
  gmtime_r(&seconds, &local);
  local.tm_isdst = -1;
  return int64_t{std::mktime(&local)} * 1000 + date->ms % 1000;
}

/// The time so long ago: "5m", "1h30m", "-5m". A number without a unit is an offset.
std::optional<int64_t> ParseAge(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  const std::optional<int64_t> ms = ConvertTo("ms", text);
  if (!ms) return std::nullopt;
  std::timespec now{};
  std::timespec_get(&now, TIME_UTC);
  return std::max<int64_t>(0, int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000 - *ms);
}

/// 1973 to 5138. Before it lie seconds since 1970, behind it micro- and nanoseconds, and both would
/// be taken for an end of the topic. What is no count of seconds of our days either is left alone.
constexpr int64_t kFirstTellingMs = 100'000'000;
constexpr int64_t kFirstLikelyMs = 100'000'000'000;
constexpr int64_t kEndOfLikelyMs = 100'000'000'000'000;

/// The digits behind '@'.
Result<StartPosition> TimeFromMs(int64_t ms) {
  if (ms < kFirstTellingMs || (ms >= kFirstLikelyMs && ms < kEndOfLikelyMs)) {
    return StartPosition{.kind = StartPosition::Kind::kTime, .time_ms = ms};
  }
  const std::string given = "'@" + std::to_string(ms) + "'";
  if (ms < kFirstLikelyMs) {
    return Error{ErrorCode::kInvalidArgument,
                 given + " looks like seconds since 1970, and @ takes milliseconds; write @" +
                     std::to_string(ms) + "000"};
  }
  return Error{ErrorCode::kInvalidArgument,
               given + " is finer than milliseconds since 1970, which @ takes; write @" +
                   std::to_string(ms).substr(0, 13)};
}

}  // namespace

Result<StartPosition> ParseStartPosition(std::string_view text) {
  const std::string trimmed(Trimmed(text));
  text = trimmed;
  using Kind = StartPosition::Kind;
  if (text == "beginning" || text == "earliest") return StartPosition{.kind = Kind::kBeginning};
  if (text == "end" || text == "latest") return StartPosition{.kind = Kind::kEnd};
  if (text == "now") text = "0s";
  if (text.starts_with('@')) {
    if (const auto ms = ParseCount(text.substr(1))) return TimeFromMs(*ms);
  } else if (const auto then_ms = ParseAge(text)) {
    return StartPosition{.kind = Kind::kTime, .time_ms = *then_ms};
  } else if (text.starts_with('-')) {
    const auto count = ParseCount(text.substr(1));
    if (count && *count > 0) return StartPosition{.kind = Kind::kLast, .offset = *count};
  } else if (const auto offset = ParseCount(text)) {
    return StartPosition{.kind = Kind::kOffset, .offset = *offset};
  } else if (const auto ms = ParseTime(text)) {
    return StartPosition{.kind = Kind::kTime, .time_ms = std::max<int64_t>(0, *ms)};
  }
  return Error{ErrorCode::kInvalidArgument,
               "'" + trimmed +
                   "' is not a position in a topic; use beginning, end, an offset, -N (the last N "
                   "records), @milliseconds, an age such as 5m, or a time such as 2026-11-22 or "
                   "2026-11-22T04:00:00Z"};
}

}  // namespace jangada::client
