// The metrics of a node's part in the backup: the partitions that it leads, and its requests to the
// bucket. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/monitoring/exposition.h"

namespace jangada::server {

/// NodeBackup in backup.proto describes the fields.
struct BackupStats {
  struct Requests {
    uint64_t puts = 0;
    uint64_t gets = 0;
    uint64_t lists = 0;
    uint64_t deletes = 0;
    uint64_t failures = 0;
    uint64_t uploaded_bytes = 0;
    uint64_t downloaded_bytes = 0;
  };

  bool uploads = false;
  bool has_problem = false;
  std::optional<int64_t> age_ms;  // none: the node does not upload, or has completed no round yet
  int64_t partitions = 0;
  int64_t incomplete_partitions = 0;
  int64_t tiered_partitions = 0;
  int64_t waiting_compactions = 0;
  int64_t pending_bytes = 0;
  int64_t bucket_bytes = 0;
  int64_t missed_records = 0;
  int64_t cache_bytes = 0;
  int64_t upload_bytes = 0;
  std::optional<int64_t> sweep_faults;  // none: the node has completed no sweep
  Requests requests;
};

/// Without `backup` the families have no series.
void AddBackupFamilies(const std::optional<BackupStats>& backup, std::vector<Family>& out);

}  // namespace jangada::server
