#include "tests/sim/bucket/point_transactions.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <string>
#include <utility>

#include "server/backup/offset_notes.h"

namespace jangada::sim {
namespace {

history::Key KeyOfGroup(GroupId group) { return static_cast<history::Key>(group.value()); }

/// Only one group reads a topic that transactions consume.
void AddGroupOffsets(const server::backup::RestorePoint& point,
                     const server::groups::CommitCommand& offsets, history::RestoredLogs* logs) {
  for (const auto& [name, committed] : offsets.topics) {
    const auto topic = point.image.FindTopic(name);
    if (topic == nullptr || topic->id != committed.topic_id) continue;
    for (const server::PartitionInfo& input : topic->partitions) {
      const auto offset = committed.partitions.find(input.partition);
      const auto log = logs->find(KeyOfGroup(input.group));
      if (offset == committed.partitions.end() || log == logs->end()) continue;
      log->second.group_offset = offset->second.offset;
      const std::string& note = offset->second.metadata;
      std::from_chars(note.data(), note.data() + note.size(), log->second.staged_by);
    }
  }
}

}  // namespace

bool IsRestoredAsCommitted(const CompactedLog& log, const server::PartitionBackup& backup,
                           int64_t offset) {
  const int64_t marker = log.MarkerOf(offset);
  return log.IsCommitted(offset) && marker < backup.end_offset &&
         !std::ranges::binary_search(backup.dropped, marker, {},
                                     &storage::AbortedTransaction::marker_offset);
}

history::RestoredLogs RestoredLogsOf(const server::backup::RestorePoint& point,
                                     const v1::RestorePlan& plan, BackupModel& model) {
  std::set<std::pair<std::string, int32_t>> excused;
  for (const v1::RestorePlan::Topic& topic : plan.topics()) {
    for (const v1::RestorePlan::Partition& partition : topic.partitions()) {
      if (partition.may_tear()) excused.emplace(topic.topic_id(), partition.partition());
    }
  }
  history::RestoredLogs logs;
  for (const auto& topic : model.metadata().StoredTopics()) {
    if (topic->kind != server::TopicKind::kRecords) continue;
    for (const server::PartitionInfo& info : topic->partitions) {
      if (excused.contains({topic->id.ToString(), info.partition})) continue;
      history::RestoredLog& log = logs[KeyOfGroup(info.group)];
      const auto partition = point.partitions.find(info.group);
      if (partition == point.partitions.end()) continue;  // it is newer than the image
      const server::PartitionBackup& backup = *partition->second.backup;
      log.start = backup.log_start_offset;
      log.end = backup.end_offset;
      for (int64_t offset = log.start; offset < log.end; ++offset) {
        if (!IsRestoredAsCommitted(model.Of(info.group).log, backup, offset)) continue;
        log.shown.insert(log.shown.end(), offset);
      }
    }
  }
  for (const auto& [shard, groups] : point.offsets) {
    for (const auto& [name, group] : groups) {
      if (group.offsets().empty()) continue;
      AddGroupOffsets(point, server::backup::DecodeOffsets(group).value(), &logs);
    }
  }
  return logs;
}

}  // namespace jangada::sim
