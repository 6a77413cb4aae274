#include "client/cli/input/start_position.h"

#include <algorithm>
#include <ctime>
#include <optional>
#include <string>

#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

/// An offset, a count, milliseconds: never negative.
std::optional<int64_t> ParseCount(std::string_view text) {
  const auto number = ParseInteger(text);
  return number && *number >= 0 ? number : std::nullopt;
}

/// Takes `digits` digits off the front.
std::optional<int> TakeDigits(std::string_view* text, size_t digits) {
  if (text->size() < digits) return std::nullopt;
  int number = 0;
  for (const char c : text->substr(0, digits)) {
    if (c < '0' || c > '9') return std::nullopt;
    number = number * 10 + (c - '0');
  }
  text->remove_prefix(digits);
  return number;
}

bool TakeOneOf(std::string_view* text, std::string_view choices) {
  if (text->empty() || choices.find(text->front()) == std::string_view::npos) return false;
  text->remove_prefix(1);
  return true;
}

/// ".25" and the like, in milliseconds; what is finer is cut off. 0 if there is none.
std::optional<int> TakeFraction(std::string_view* text) {
  if (!TakeOneOf(text, ".")) return 0;
  int ms = 0;
  int digits = 0;
  for (; !text->empty() && text->front() >= '0' && text->front() <= '9'; text->remove_prefix(1)) {
    if (digits < 3) ms = ms * 10 + (text->front() - '0');
    ++digits;
  }
  if (digits == 0) return std::nullopt;
  for (; digits < 3; ++digits) ms *= 10;
  return ms;
}

/// "Z", "+02:00" or "+0200", in seconds east of UTC.
std::optional<int> TakeZone(std::string_view* text) {
  if (TakeOneOf(text, "Zz")) return 0;
  const int sign = !text->empty() && text->front() == '-' ? -1 : 1;
  if (!TakeOneOf(text, "+-")) return std::nullopt;
  const auto hours = TakeDigits(text, 2);
  if (!hours || *hours > 23) return std::nullopt;
  TakeOneOf(text, ":");
  const auto minutes = TakeDigits(text, 2);
  if (!minutes || *minutes > 59) return std::nullopt;
  return sign * (*hours * 3600 + *minutes * 60);
}

/// RFC 3339, section 5.6, where what follows the date or the minutes may be left out.
std::optional<int64_t> ParseTime(std::string_view text) {
  std::tm when{};
  const auto take = [&](int* field, size_t digits, int low, int high) {
    const auto number = TakeDigits(&text, digits);
    if (!number || *number < low || *number > high) return false;
    *field = *number;
    return true;
  };
  if (!take(&when.tm_year, 4, 1970, 9999) || !TakeOneOf(&text, "-") ||
      !take(&when.tm_mon, 2, 1, 12) || !TakeOneOf(&text, "-") || !take(&when.tm_mday, 2, 1, 31)) {
    return std::nullopt;
  }
  when.tm_year -= 1900;
  when.tm_mon -= 1;
  std::tm midnight = when;
  timegm(&midnight);
  if (midnight.tm_mon != when.tm_mon) return std::nullopt;  // 30 February
  if (!text.empty() && (!TakeOneOf(&text, "Tt ") || !take(&when.tm_hour, 2, 0, 23) ||
                        !TakeOneOf(&text, ":") || !take(&when.tm_min, 2, 0, 59))) {
    return std::nullopt;
  }
  const bool has_seconds = TakeOneOf(&text, ":");
  if (has_seconds && !take(&when.tm_sec, 2, 0, 60)) return std::nullopt;
  const std::optional<int> fraction_ms = has_seconds ? TakeFraction(&text) : 0;
  if (!fraction_ms) return std::nullopt;
  when.tm_isdst = -1;
  if (text.empty()) return int64_t{std::mktime(&when)} * 1000 + *fraction_ms;
  const auto zone_s = TakeZone(&text);
  if (!zone_s || !text.empty()) return std::nullopt;
  return (int64_t{timegm(&when)} - *zone_s) * 1000 + *fraction_ms;
}

/// The time so long ago: "5m", "1h30m", "-5m". Each number needs its unit, or it is an offset.
std::optional<int64_t> ParseAge(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789.";
  TakeOneOf(&text, "-");
  if (text.empty()) return std::nullopt;
  std::timespec now{};
  std::timespec_get(&now, TIME_UTC);
  int64_t time_ms = int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
  while (!text.empty()) {
    const size_t unit = text.find_first_not_of(kDigits);
    if (unit == std::string_view::npos) return std::nullopt;
    const std::string_view part = text.substr(0, text.find_first_of(kDigits, unit));
    const std::optional<int64_t> ms = ParseDuration(part);
    if (!ms) return std::nullopt;
    time_ms = std::max<int64_t>(0, time_ms - *ms);
    text.remove_prefix(part.size());
  }
  return time_ms;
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
  const std::string trimmed = Trimmed(text);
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
