// The metrics of quotas; a part of families.h. Pure; any thread.
#pragma once

#include <vector>

#include "server/monitoring/exposition.h"
#include "server/quotas/quota_stats.h"

namespace jangada::server {

/// Series that name users and client ids only with `names_clients`.
void AddQuotaFamilies(const quotas::QuotaStats& stats, bool names_clients,
                      std::vector<Family>& out);

}  // namespace jangada::server
