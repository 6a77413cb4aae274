#include "tests/sim/bucket/complete_until.h"

#include <algorithm>

#include "tests/sim/bucket/point_transactions.h"

namespace jangada::sim {
namespace {

/// An empty one if the plan does not list the partition.
v1::RestorePlan::Partition PlannedPartition(const v1::RestorePlan& plan, const Uuid& topic_id,
                                            int32_t partition) {
  for (const v1::RestorePlan::Topic& topic : plan.topics()) {
    if (topic.topic_id() != topic_id.ToString() || partition >= topic.partitions_size()) continue;
    return topic.partitions(partition);
  }
  return {};
}

/// The first offset of a transaction that was committed before the date, and is not restored.
std::optional<int64_t> FindLostCommit(const BackupModel& model, const PartitionModel& partition,
                                      const server::PartitionBackup& backup, int64_t date_ms) {
  for (const auto& [offset, stamp] : partition.commits) {
    const bool is_owed =
        offset >= backup.log_start_offset && model.DecidedAt(stamp).value_or(date_ms) < date_ms;
    if (is_owed && !IsRestoredAsCommitted(partition.log, backup, offset)) return offset;
  }
  return std::nullopt;
}

}  // namespace

std::optional<UnannouncedLoss> FindUnannouncedLoss(const server::backup::RestorePoint& point,
                                                   const v1::RestorePlan& plan, BackupModel& model,
                                                   int64_t error_ms) {
  for (const auto& topic : model.metadata().StoredTopics()) {
    if (topic->kind != server::TopicKind::kRecords) continue;
    for (const server::PartitionInfo& info : topic->partitions) {
      const v1::RestorePlan::Partition line = PlannedPartition(plan, topic->id, info.partition);
      if (!line.missing().empty()) continue;
      const int64_t date_ms = std::max(plan.complete_ms(), line.complete_ms()) - error_ms;
      const PartitionModel& partition = model.Of(info.group);
      if (partition.AcknowledgedBefore(date_ms) > line.end_offset()) {
        return UnannouncedLoss{info.group, "offset " + std::to_string(line.end_offset())};
      }
      const auto held = point.partitions.find(info.group);
      if (line.may_tear() || held == point.partitions.end()) continue;
      if (const auto offset = FindLostCommit(model, partition, *held->second.backup, date_ms)) {
        return UnannouncedLoss{info.group, "the commit of offset " + std::to_string(*offset)};
      }
    }
  }
  return std::nullopt;
}

}  // namespace jangada::sim
