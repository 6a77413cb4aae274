// What every call about transactions checks before it asks. Pure; any thread.
#pragma once

#include <cstddef>
#include <string>

#include "base/result.h"
#include "base/utf8.h"

namespace jangada::client {

inline constexpr size_t kMaxTransactionalIdBytes = 1024;

inline Status CheckTransactionalId(const std::string& id) {
  if (!id.empty() && id.size() <= kMaxTransactionalIdBytes && IsUtf8(id)) return {};
  return Error{ErrorCode::kInvalidArgument,
               "a transactional id must be 1 to 1,024 bytes of UTF-8; give such an id"};
}

}  // namespace jangada::client
