// What every call about transactions checks before it asks, and says of a node that knows none.
// Pure; any thread.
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

inline Error WithUpgradeAdvice(const Error& error) {
  if (error.code != ErrorCode::kUnsupportedVersion) return error;
  return {ErrorCode::kFailedPrecondition,
          "the node that was asked runs a program without transactions: install the new one on "
          "every node, then run `jangada cluster finalize-upgrade`"};
}

}  // namespace jangada::client
