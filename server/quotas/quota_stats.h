// What a node's Throttle has counted. Plain values.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "server/quotas/quota.h"

namespace jangada::server::quotas {

/// The clients that share a quota, and were over it in the last minute.
struct ThrottledAccount {
  Direction direction = Direction::kProduce;
  Entity account;  // an empty name: clients without one, or all that had no room in the table
  int64_t bytes_per_second = 0;  // the quota
  uint64_t bytes = 0;            // that were charged to it
  int64_t throttled_us = 0;      // for how long it was in debt, in all
  int64_t began_ago_us = 0;      // it went into debt, after a minute without
  int64_t ended_ago_us = 0;      // 0: it is in debt now
};

struct QuotaStats {
  struct Totals {
    uint64_t throttled_requests = 0;
    int64_t throttled_us = 0;  // the sum over the accounts
  };

  size_t quotas = 0;
  std::array<Totals, kDirections.size()> totals = {};  // by direction
  std::vector<ThrottledAccount> throttled = {};        // those throttled longest first
};

}  // namespace jangada::server::quotas
