#include "server/backup/cluster_report.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/cluster/backup_state.h"

namespace jangada::server::backup {
namespace {

using Response = v1::DescribeBackupResponse;

Response::State StateOf(const BackupState* backup, bool has_bucket, bool is_deposed) {
  if (backup != nullptr && backup->IsRestoring()) return Response::RESTORING;
  if (!has_bucket) return Response::OFF;
  if (backup == nullptr) return Response::NOT_BEGUN;
  return backup->is_read_only || is_deposed ? Response::READ_ONLY : Response::RUNNING;
}

}  // namespace

Response DescribeCluster(const ClusterMetadata& metadata, std::vector<v1::NodeBackup> nodes,
                         bool is_deposed, int64_t now_ms) {
  Response all;
  all.set_now_ms(now_ms);
  for (const auto& topic : metadata.StoredTopics()) {
    if (topic->kind != TopicKind::kRecords) continue;
    all.set_partitions(all.partitions() + static_cast<int32_t>(topic->partitions.size()));
  }
  int32_t complete = 0;
  int64_t complete_ms = now_ms;
  std::set<uint64_t> restored;
  for (v1::NodeBackup& node : nodes) {
    if (all.url().empty()) all.set_url(node.url());
    complete += node.partitions() - node.incomplete_partitions();
    // The controller's leader counts for its images, also without partitions.
    if (node.partitions() > 0 || node.uploads() || node.coordinates_transactions())
      complete_ms = std::min(complete_ms, node.complete_ms());
    all.set_pending_bytes(all.pending_bytes() + node.pending_bytes());
    all.set_bucket_bytes(all.bucket_bytes() + node.bucket_bytes());
    all.set_missed_records(all.missed_records() + node.missed_records());
    for (const uint64_t group : node.restored_groups()) {
      const auto topic = metadata.FindTopicOfGroup(GroupId(group));
      if (topic != nullptr && topic->kind == TopicKind::kRecords) restored.insert(group);
    }
    node.clear_restored_groups();
    node.mutable_last_sweep()->clear_faults();  // they name topics
    if (node.last_sweep().began_ms() == 0) node.clear_last_sweep();
    *all.add_nodes() = std::move(node);
  }
  all.set_state(StateOf(metadata.backup.get(), !all.url().empty(), is_deposed));
  all.set_restored_partitions(static_cast<int32_t>(restored.size()));
  if (metadata.backup == nullptr) return all;
  all.set_backup_id(metadata.backup->id.ToString());
  all.set_generation(metadata.backup->generation);
  all.set_erase_ms(metadata.backup->erase_ms);
  all.set_erased_ms(metadata.backup->erased_ms);
  if (all.state() != Response::RUNNING) return all;
  all.set_incomplete_partitions(std::max(0, all.partitions() - complete));
  all.set_complete_ms(all.incomplete_partitions() == 0 ? complete_ms : 0);
  return all;
}

}  // namespace jangada::server::backup
