#include "server/backup/node_report.h"

#include <algorithm>
#include <string>

#include "base/troubles.h"
#include "server/backup/point/point_builder.h"
#include "server/partition/bucket/bucket_leader.h"

namespace jangada::server::backup {
namespace {

constexpr troubles::Trouble kBehind{.kind = "backup_behind",
                                    .severity = troubles::Severity::kWarning,
                                    .what = "records that are late for the backup",
                                    .impact = "a restore would lack them",
                                    .next = "see `jangada bucket status`"};
constexpr troubles::Trouble kReadOnly{
    .kind = "backup_read_only",
    .severity = troubles::Severity::kWarning,
    .what = "a backup that its cluster does not own",
    .impact = "nothing is uploaded, and the owner may delete records that only the bucket holds",
    .next = "stop this cluster, or run `jangada bucket take-over`"};

constexpr troubles::Trouble kPartial{
    .kind = "backup_partial",
    .severity = troubles::Severity::kNotice,
    .what = "topics that are left out of the backup",
    .impact = "a restore brings none of their records that are on the disks",
    .next = "if that is not intended, remove their setting remote.log.copy.disable"};

/// One node speaks for the cluster.
void NoteTopicsLeftOut(const Context& context) {
  if (!context.leads_controller()) return troubles::End(kPartial);
  const ClusterMetadataPtr metadata = context.metadata.Get();
  int64_t count = 0;
  for (const auto& topic : metadata->StoredTopics()) {
    if (!topic->deleted_at_ms && !IsUploaded(*topic)) ++count;
  }
  count == 0
      ? troubles::End(kPartial)
      : troubles::Note(kPartial, std::to_string(count) + (count == 1 ? " topic" : " topics"));
}

void AddPartition(Partition& partition, const BucketLeader& leader, v1::NodeBackup* report) {
  const PartitionState& state = partition.core().state();
  report->set_partitions(report->partitions() + 1);
  report->set_pending_bytes(report->pending_bytes() + leader.uploader.pending_bytes());
  report->set_bucket_bytes(report->bucket_bytes() +
                           state.chunks().index().Bytes(state.log_start_offset()));
  if (partition.core().config().uploads) {
    report->set_missed_records(report->missed_records() + state.chunks().missed());
  }
  if (state.has_remote_records()) report->set_tiered_partitions(report->tiered_partitions() + 1);
  if (leader.uploader.holds_up_compaction()) {
    report->set_waiting_compactions(report->waiting_compactions() + 1);
  }
  for (const std::string* problem : {&leader.uploader.problem(), &leader.tails.problem()}) {
    if (!problem->empty()) report->set_problem(*problem);
  }
}

void AddShard(const v1::NodeBackup& shard, v1::NodeBackup* report) {
  report->set_partitions(report->partitions() + shard.partitions());
  report->set_pending_bytes(report->pending_bytes() + shard.pending_bytes());
  report->set_bucket_bytes(report->bucket_bytes() + shard.bucket_bytes());
  report->set_missed_records(report->missed_records() + shard.missed_records());
  report->set_tiered_partitions(report->tiered_partitions() + shard.tiered_partitions());
  report->set_waiting_compactions(report->waiting_compactions() + shard.waiting_compactions());
  if (shard.coordinates_transactions()) report->set_coordinates_transactions(true);
  report->mutable_restored_groups()->MergeFrom(shard.restored_groups());
  if (!shard.problem().empty()) report->set_problem(shard.problem());
}

void AddUse(bucket::Bucket& bucket, v1::NodeBackup* report) {
  const storage::ObjectStoreCounters counters = bucket.store().counters();
  v1::NodeBackup::Requests* requests = report->mutable_requests();
  requests->set_puts(counters.puts);
  requests->set_gets(counters.gets);
  requests->set_lists(counters.lists);
  requests->set_deletes(counters.deletes);
  requests->set_failures(counters.failures);
  requests->set_uploaded_bytes(counters.uploaded_bytes);
  requests->set_downloaded_bytes(counters.downloaded_bytes);
  report->set_cache_bytes(static_cast<int64_t>(bucket.reader().cache_bytes()));
  report->set_upload_bytes(static_cast<int64_t>(bucket.uploads().bytes()));
}

}  // namespace

ShardReport ReportOfShard(ShardReplicas& host, bool is_restoring) {
  ShardReport report;
  for (const GroupId group : host.Groups()) {
    if (host.FindTransactions(group) != nullptr && host.Find(group)->replica().IsReadyLeader()) {
      report.sums.set_coordinates_transactions(true);
    }
    Partition* partition = host.FindPartition(group);
    const BucketLeader* leader = partition == nullptr ? nullptr : partition->bucket_leader();
    if (leader == nullptr) continue;
    report.partitions.push_back(group);
    AddPartition(*partition, *leader, &report.sums);
    if (is_restoring) report.sums.add_restored_groups(group.value());
  }
  return report;
}

v1::NodeBackup ReportOfNode(const ReportSources& sources, const std::vector<ShardReport>& shards) {
  bucket::Bucket& bucket = sources.context.bucket;
  v1::NodeBackup report;
  report.set_node(sources.context.broker.self().value());
  report.set_url(bucket.config().url);
  report.set_uploads(bucket.ownership() == bucket::Ownership::kOwner);
  for (const ShardReport& shard : shards) {
    AddShard(shard.sums, &report);
    for (const GroupId partition : shard.partitions) {
      if (sources.rounds.IsComplete(partition)) continue;
      report.set_incomplete_partitions(report.incomplete_partitions() + 1);
    }
  }
  const int64_t complete_ms = sources.rounds.complete_ms();
  report.set_complete_ms(
      std::min(complete_ms, sources.coordinator.imaged_ms().value_or(complete_ms)));
  for (const GroupId group : sources.restore.restored_coordinators()) {
    report.add_restored_groups(group.value());
  }
  // The last one wins: it is the nearest to the cause.
  for (const std::string* problem : {&sources.coordinator.problem(), &sources.rounds.problem(),
                                     &sources.discovery.problem(), &sources.restore.problem()}) {
    if (!problem->empty()) report.set_problem(*problem);
  }
  report.set_probe_failure(sources.probe.Failure());
  AddUse(bucket, &report);
  if (sources.coordinator.last_sweep().began_ms() > 0) {
    *report.mutable_last_sweep() = sources.coordinator.last_sweep();
  }
  return report;
}

void NoteTroubles(const ReportSources& sources, const v1::NodeBackup& report,
                  int64_t last_complete_ms) {
  const Context& context = sources.context;
  const std::shared_ptr<const BackupState> backup = context.bucket.backup();
  if (backup != nullptr && backup->IsRestoring()) return;
  if (backup != nullptr && (backup->is_read_only || sources.rounds.is_deposed())) {
    return troubles::Note(kReadOnly, backup->is_read_only ? "it has not taken it over"
                                                          : "another cluster has taken it over");
  }
  troubles::End(kReadOnly);
  NoteTopicsLeftOut(context);
  const int64_t behind_ms = context.NowMs() - last_complete_ms;
  if (report.partitions() == 0 || behind_ms <= context.AllowedLagMs())
    return troubles::End(kBehind);
  std::string detail = std::to_string(behind_ms / 1000) + " s behind";
  if (report.waiting_compactions() > 0) detail += ", and compaction waits";
  troubles::Note(kBehind, report.problem().empty() ? detail : detail + ": " + report.problem());
}

}  // namespace jangada::server::backup
