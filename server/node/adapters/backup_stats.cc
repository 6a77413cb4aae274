#include "server/node/adapters/backup_stats.h"

#include <algorithm>

#include "server/backup/backup_admin.h"

namespace jangada::server {

std::optional<BackupStats> BackupStatsOf(const BackupAdmin& backup, int64_t now_ms) {
  const v1::NodeBackup report = backup.Report();
  if (report.url().empty()) return std::nullopt;
  BackupStats stats;
  stats.uploads = report.uploads();
  stats.has_problem = !report.problem().empty();
  if (report.uploads() && report.complete_ms() > 0) {
    stats.age_ms = std::max<int64_t>(0, now_ms - report.complete_ms());
  }
  stats.partitions = report.partitions();
  stats.incomplete_partitions = report.incomplete_partitions();
  stats.tiered_partitions = report.tiered_partitions();
  stats.waiting_compactions = report.waiting_compactions();
  stats.pending_bytes = report.pending_bytes();
  stats.bucket_bytes = report.bucket_bytes();
  stats.missed_records = report.missed_records();
  stats.cache_bytes = report.cache_bytes();
  stats.upload_bytes = report.upload_bytes();
  if (report.last_sweep().ended_ms() > 0) stats.sweep_faults = report.last_sweep().fault_count();
  const v1::NodeBackup::Requests& requests = report.requests();
  stats.requests = {.puts = requests.puts(),
                    .gets = requests.gets(),
                    .lists = requests.lists(),
                    .deletes = requests.deletes(),
                    .failures = requests.failures(),
                    .uploaded_bytes = requests.uploaded_bytes(),
                    .downloaded_bytes = requests.downloaded_bytes()};
  return stats;
}

}  // namespace jangada::server
