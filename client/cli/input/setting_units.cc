#include "client/cli/input/setting_units.h"

#include <optional>
#include <string_view>

#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

/// "retention.ms" and "trash.retention_ms" both end in "ms".
std::string_view LastWord(std::string_view key) { return key.substr(key.find_last_of("._") + 1); }

bool HasUnit(std::string_view value) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return !value.empty() && is_digit(value.front()) && !is_digit(value.back());
}

Result<std::string> WithoutUnit(const std::string& key, const std::string& written) {
  const std::string unit(LastWord(key));
  if (!HasUnit(Trimmed(written)) || (unit != "bytes" && !IsTimeUnit(unit))) return written;
  if (const auto plain = ConvertTo(unit, Trimmed(written))) return std::to_string(*plain);
  const std::string wanted = unit == "bytes"
                                 ? "a number of bytes, or a size such as 512MiB or 10GB"
                                 : "a whole number of " + (unit == "ms" ? "milliseconds" : unit) +
                                       ", or a length of time such as 30min, 12h or 7d";
  return Error{ErrorCode::kInvalidArgument, key + " is '" + written + "'; give " + wanted};
}

}  // namespace

Result<Settings> WithoutUnits(Settings settings) {
  for (auto& [key, value] : settings) {
    TRY_ASSIGN(value, WithoutUnit(key, value));
  }
  return settings;
}

}  // namespace jangada::client
