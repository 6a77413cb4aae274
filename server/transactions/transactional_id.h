// What is said of a transactional id that is malformed or unknown. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "server/transactions/requests.h"

namespace jangada::server::transactions {

inline Status CheckTransactionalId(std::string_view id) {
  if (!id.empty() && id.size() <= kMaxTransactionalIdBytes) return {};
  return Error{ErrorCode::kInvalidArgument,
               "a transactional id must have 1 to " + std::to_string(kMaxTransactionalIdBytes) +
                   " bytes; this one has " + std::to_string(id.size())};
}

inline Error NoSuchTransactionalId() {
  return {
      ErrorCode::kNotFound,
      "there is no such transactional id; `jangada transaction list` shows those that are open"};
}

}  // namespace jangada::server::transactions
