// The headers of a record, read in place. Pure; any thread.
#pragma once

#include <optional>
#include <string_view>

#include "base/coding.h"

namespace jangada::storage {

struct HeaderView {
  std::string_view key;
  std::optional<std::string_view> value;
};

/// The next header. REQUIRES: `in` reads the headers of a view from RecordWalker, and one is left.
HeaderView TakeHeader(ByteReader& in);

}  // namespace jangada::storage
