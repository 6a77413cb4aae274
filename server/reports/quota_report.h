// The part of a node's report that names the clients whom it throttles. Pure; any thread.
#pragma once

#include "jangada/v1/status.pb.h"
#include "server/quotas/quota_stats.h"

namespace jangada::server {

void AddThrottled(const quotas::QuotaStats& stats, v1::NodeReport& report);

}  // namespace jangada::server
