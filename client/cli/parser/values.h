// Values as people write and read them: whole numbers, sizes, lengths of time, key=value. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "base/units.h"

namespace jangada::client {

/// "64 KiB", "1.5 MiB"; whole numbers of bytes below 1 KiB.
std::string BytesText(int64_t bytes);
/// "500ms", "10s", "2m", "1h30m", "24h", "7d".
std::string DurationText(int64_t ms);
/// With so many digits after the point.
std::string Fixed(double number, int digits);
/// 2026-11-22T04:00:00.000Z
std::string TimeText(int64_t ms_since_1970);
/// "1 node", "3 nodes"
std::string Counted(int64_t count, const std::string& noun);

/// "a, b,c" -> a, b, c: blanks around the parts of a list are its writer's, and so is a comma at
/// its end.
std::vector<std::string> PartsOf(std::string_view list);
/// "1,2,3"
std::string JoinNumbers(const std::vector<int32_t>& numbers);

/// "key=value" of each. kInvalidArgument names the one that is not, and `option`; nor may a key
/// come twice.
Result<std::map<std::string, std::string>> ParsePairs(const std::vector<std::string>& pairs,
                                                      const std::string& option);

}  // namespace jangada::client
