#include "client/cli/parser/values.h"

#include "base/dates.h"

namespace jangada::client {

std::string TimeText(int64_t ms_since_1970) {
  return FormatUtc("%Y-%m-%dT%H:%M:%E3SZ", ms_since_1970);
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
