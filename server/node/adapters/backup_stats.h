// Turns a node's report on its part of the backup into the numbers of its metrics. Any thread.
#pragma once

#include <cstdint>
#include <optional>

#include "server/monitoring/backup_families.h"

namespace jangada::server {

class BackupAdmin;

/// None: the node has no bucket.
std::optional<BackupStats> BackupStatsOf(const BackupAdmin& backup, int64_t now_ms);

}  // namespace jangada::server
