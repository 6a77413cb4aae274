// What `jangada quota` shares with `jangada apply`. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/admin/quotas.h"

namespace jangada::client {

struct QuotaArguments {
  std::string user;
  std::string client_id;
  bool default_user = false;
  bool default_client = false;
  std::string produce;  // of `set`
  std::string fetch;
  std::string only;  // of `delete`
};

/// The quota that `quota set` stores for these words. kInvalidArgument.
Result<QuotaView> QuotaOf(const QuotaArguments& given);

/// "user alice with each client id"
std::string WhomText(const QuotaView& quota);

/// Exact, and as --produce takes it; empty: there is no quota.
std::string RateText(const std::optional<int64_t>& rate);

}  // namespace jangada::client
