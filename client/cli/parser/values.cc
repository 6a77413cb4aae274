#include "client/cli/parser/values.h"

#include <array>
#include <cmath>
#include <cstdio>

#include "base/dates.h"

namespace jangada::client {

std::string BytesText(int64_t bytes) {
  constexpr std::array<const char*, 4> kUnits{" B", " KiB", " MiB", " GiB"};
  auto value = static_cast<double>(bytes);
  size_t unit = 0;
  for (; value >= 1024 && unit + 1 < kUnits.size(); ++unit) value /= 1024;
  const bool whole = value == std::floor(value);
  return Fixed(value, whole ? 0 : 1) + kUnits[unit];
}

std::string DurationText(int64_t ms) {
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

std::string Fixed(double number, int digits) {
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%.*f", digits, number);
  return text.data();
}

std::string TimeText(int64_t ms_since_1970) {
  return FormatUtc("%Y-%m-%dT%H:%M:%E3SZ", ms_since_1970);
}

std::string Counted(int64_t count, const std::string& noun) {
  return Grouped(count) + " " + noun + (count == 1 ? "" : "s");
}

std::vector<std::string> PartsOf(std::string_view list) {
  std::vector<std::string> parts;
  for (const std::string_view part : SplitIntoViews(list, ',')) parts.emplace_back(Trimmed(part));
  if (parts.size() > 1 && parts.back().empty()) parts.pop_back();
  return parts;
}

std::string JoinNumbers(const std::vector<int32_t>& numbers) {
  std::vector<std::string> texts;
  for (const int32_t number : numbers) texts.push_back(std::to_string(number));
  return Joined(texts, ",");
}

Result<std::map<std::string, std::string>> ParsePairs(const std::vector<std::string>& pairs,
                                                      const std::string& option) {
  std::map<std::string, std::string> parsed;
  for (const std::string& pair : pairs) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      return Error{ErrorCode::kInvalidArgument,
                   "'" + pair + "' is not a setting; give " + option + " key=value"};
    }
    const std::string key = pair.substr(0, equals);
    if (!parsed.emplace(key, pair.substr(equals + 1)).second) {
      return Error{ErrorCode::kInvalidArgument,
                   "'" + key + "' is given twice; give " + option + " once for each key"};
    }
  }
  return parsed;
}

}  // namespace jangada::client
