// Reads the records that `jangada consume -o json` writes (json::Record), for `produce --json`.
// Strict: a field that it does not know is an error, because ignoring it would lose data. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "jangada/record.h"

namespace jangada::client {

struct PlacedRecord {
  Record record;
  std::optional<int32_t> partition = {};  // nullopt: the key decides
};

/// One JSON object. Only a value is required; "topic" and "offset" are ignored. kInvalidArgument
/// says what is wrong and how to write it.
Result<PlacedRecord> ParseJsonRecord(std::string_view line);

}  // namespace jangada::client
