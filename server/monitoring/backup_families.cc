#include "server/monitoring/backup_families.h"

#include <utility>

namespace jangada::server {
namespace {

void AddBucketRequests(const std::optional<BackupStats>& backup, std::vector<Family>& out) {
  const BackupStats::Requests requests = backup ? backup->requests : BackupStats::Requests();
  const auto add = [&](Labels labels, uint64_t value) {
    if (backup) out.back().Add(std::move(labels), static_cast<double>(value));
  };
  using enum MetricType;
  out.emplace_back("jangada_bucket_requests_total", kCounter,
                   "Requests to the bucket: put, get, list and delete.");
  add({{"kind", "put"}}, requests.puts);
  add({{"kind", "get"}}, requests.gets);
  add({{"kind", "list"}}, requests.lists);
  add({{"kind", "delete"}}, requests.deletes);
  out.emplace_back("jangada_bucket_failures_total", kCounter,
                   "Requests to the bucket that failed.");
  add({}, requests.failures);
  out.emplace_back("jangada_bucket_uploaded_bytes_total", kCounter, "Bytes written to the bucket.");
  add({}, requests.uploaded_bytes);
  out.emplace_back("jangada_bucket_downloaded_bytes_total", kCounter,
                   "Bytes read from the bucket.");
  add({}, requests.downloaded_bytes);
}

}  // namespace

void AddBackupFamilies(const std::optional<BackupStats>& backup, std::vector<Family>& out) {
  const BackupStats stats = backup.value_or(BackupStats());
  const auto gauge = [&](const char* name, const char* help, std::optional<int64_t> value,
                         double unit = 1) {
    Family& family = out.emplace_back(name, MetricType::kGauge, help);
    if (backup && value) family.Add(static_cast<double>(*value) * unit);
  };
  gauge("jangada_backup_uploading", "1 if the node knows that its cluster owns the backup.",
        stats.uploads ? 1 : 0);
  gauge("jangada_backup_stalled", "1 if the node's uploads, or its part of a restore, are stalled.",
        stats.has_problem ? 1 : 0);
  gauge("jangada_backup_age_seconds",
        "The bucket has all that the node's partitions acknowledged until this long ago, except "
        "for the incomplete partitions; absent while the node does not upload.",
        stats.age_ms, 1e-3);
  gauge("jangada_backup_partitions", "Partitions that the node backs up.", stats.partitions);
  gauge("jangada_backup_incomplete_partitions", "Partitions that have yet to upload their history.",
        stats.incomplete_partitions);
  gauge("jangada_backup_tiered_partitions", "Partitions with records that only the bucket holds.",
        stats.tiered_partitions);
  gauge("jangada_backup_waiting_compactions", "Partitions whose compaction waits for the bucket.",
        stats.waiting_compactions);
  gauge("jangada_backup_pending_bytes",
        "Approximate bytes that are in no chunk yet; tails hold the newest of them.",
        stats.pending_bytes);
  gauge("jangada_backup_stored_bytes", "Approximate bytes of the chunks of the node's partitions.",
        stats.bucket_bytes);
  // It moves with the leaders, so it is no counter of the node.
  gauge("jangada_backup_missed_records",
        "Offsets that retention or a trim deleted before they were in a chunk; the count moves "
        "with the leaders.",
        stats.missed_records);
  gauge("jangada_backup_faults",
        "Objects that the node's last sweep found missing or of the wrong size; only the "
        "controller's leader sweeps.",
        stats.sweep_faults);
  gauge("jangada_bucket_cache_bytes", "Memory of the cache for reads from the bucket.",
        stats.cache_bytes);
  gauge("jangada_bucket_upload_memory_bytes", "Memory of the uploads under way.",
        stats.upload_bytes);
  AddBucketRequests(backup, out);
}

}  // namespace jangada::server
