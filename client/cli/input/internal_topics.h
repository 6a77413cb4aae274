// The topics in which the cluster keeps consumer groups and transactions.
#pragma once

#include <string_view>

namespace jangada::client {

inline bool IsInternalTopic(std::string_view name) {
  return name == "__consumer_offsets" || name == "__transaction_state";
}

}  // namespace jangada::client
