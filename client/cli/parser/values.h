// Values as people write and read them: whole numbers, sizes, lengths of time, key=value. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/quantity_text.h"
#include "base/result.h"
#include "base/text.h"
#include "base/units.h"

namespace jangada::client {

/// 2026-11-22T04:00:00.000Z
std::string TimeText(int64_t ms_since_1970);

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
