#include "client/cli/input/setting_units.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

struct TimeUnit {
  std::string_view key_end;
  int64_t ms = 1;
  const char* name = "";
};
constexpr std::array<TimeUnit, 3> kTimeUnits = {
    {{"ms", 1, "milliseconds"}, {"minutes", 60'000, "minutes"}, {"hours", 3'600'000, "hours"}}};

/// "retention.ms" and "trash.retention_ms" both end in "ms".
std::string_view LastWord(std::string_view key) { return key.substr(key.find_last_of("._") + 1); }

bool HasUnit(std::string_view value) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return !value.empty() && is_digit(value.front()) && !is_digit(value.back());
}

Result<std::string> WithoutUnit(const std::string& key, const std::string& written) {
  std::string value = Trimmed(written);
  if (!HasUnit(value)) return written;
  // A blank may stand before the unit.
  const size_t blank = value.find(' ');
  if (blank != std::string::npos && blank == value.find_first_not_of("0123456789.") &&
      value.find_first_of("0123456789.", blank) == std::string::npos) {
    std::erase(value, ' ');
  }
  const auto wrong = [&](const std::string& wanted) {
    return Error{ErrorCode::kInvalidArgument, key + " is '" + written + "'; give " + wanted};
  };
  if (LastWord(key) == "bytes") {
    const std::optional<int64_t> bytes = ParseBytes(value);
    if (!bytes) return wrong("a number of bytes, or a size such as 512MiB or 10GB");
    return std::to_string(*bytes);
  }
  const auto* const unit = std::ranges::find(kTimeUnits, LastWord(key), &TimeUnit::key_end);
  if (unit == kTimeUnits.end()) return written;
  const std::optional<int64_t> ms = value.back() == '.' ? std::nullopt : ParseDuration(value);
  if (!ms || *ms % unit->ms != 0) {
    return wrong(std::string("a whole number of ") + unit->name +
                 ", or a length of time such as 30min, 12h or 7d");
  }
  return std::to_string(*ms / unit->ms);
}

}  // namespace

Result<Settings> WithoutUnits(Settings settings) {
  for (auto& [key, value] : settings) {
    TRY_ASSIGN(value, WithoutUnit(key, value));
  }
  return settings;
}

}  // namespace jangada::client
