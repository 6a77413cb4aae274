#include "server/backup/point/point_commits.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <ranges>
#include <string>
#include <utility>

#include "server/backup/commits/noted_dates.h"
#include "server/backup/offset_notes.h"
#include "server/backup/point/point_builder.h"

namespace jangada::server::backup {
namespace {

using Change = CommitsMessage::OffsetChange;

/// A topic in the trash is exempt, since nobody may care that its partitions are dead.
LogEnds EndsOf(const RestorePoint& point) {
  std::map<GroupId, LogEnd> ends;
  for (const auto& topic : point.image.StoredTopics()) {
    if (topic->deleted_at_ms || !IsUploaded(*topic)) continue;
    for (const PartitionInfo& info : topic->partitions) {
      const auto partition = point.partitions.find(info.group);
      if (partition == point.partitions.end()) {
        ends[info.group] = LogEnd::OfOffsets();
        continue;
      }
      const PartitionPoint& held = partition->second;
      const int64_t end_offset = held.backup->end_offset;
      ends[info.group] = {end_offset, held.stable_offset.value_or(end_offset), held.complete_ms};
    }
  }
  return [ends = std::move(ends), next_group = point.image.next_group](GroupId group) {
    if (const auto end = ends.find(group); end != ends.end()) return std::optional(end->second);
    // A partition that is newer than the image is missing, and not purged.
    return group.value() >= next_group ? std::optional(LogEnd()) : std::nullopt;
  };
}

void AbortRecords(const CommitLedger::Log& log, const CommitFates& fates,
                  PartitionPoint* partition) {
  PartitionBackup backup = *partition->backup;
  for (const auto& [place, commit] : log) {
    const bool has_records =
        commit.first_offset() >= 0 && commit.marker_offset() > backup.log_start_offset;
    if (!has_records || !fates.at(place.second).is_dropped) continue;
    backup.dropped.push_back({commit.producer_id(), commit.first_offset(), commit.marker_offset()});
  }
  std::ranges::sort(backup.dropped, {}, &storage::AbortedTransaction::marker_offset);
  partition->backup = std::make_shared<const PartitionBackup>(std::move(backup));
}

void Undo(const Change& change, groups::CommitCommand* offsets) {
  const auto topic = offsets->topics.find(change.topic());
  if (topic == offsets->topics.end() || topic->second.topic_id.Raw() != change.topic_id()) return;
  const CommitsMessage::CommittedOffset& previous = change.previous();
  topic->second.partitions[change.partition()] = {previous.offset(), previous.leader_epoch(),
                                                  previous.metadata(), previous.commit_ms()};
  if (!change.has_previous()) topic->second.partitions.erase(change.partition());
  if (topic->second.partitions.empty()) offsets->topics.erase(topic);
}

void NoteIfDeleted(const std::string& group, GroupId input, int64_t offset, RestorePoint* point) {
  const auto partition = point->partitions.find(input);
  if (partition == point->partitions.end() || offset >= partition->second.log_start_offset) return;
  point->transactions.lost_inputs.emplace(group, input);
}

/// From the last commit backwards, so that each offset ends as it was before its first dropped one.
void UndoOffsets(const CommitLedger::Log& log, const CommitFates& fates, ConsumerGroups& groups,
                 RestorePoint* point) {
  std::map<std::string, groups::CommitCommand> undone;
  for (const auto& [place, commit] : std::views::reverse(log)) {
    const CommitFate& fate = fates.at(place.second);
    if (!fate.is_dropped) continue;
    for (const Change& change : commit.offsets()) {
      point->transactions.exact_groups[change.group()] = fate.date_ms;
      if (!change.has_previous()) NoteIfDeleted(change.group(), GroupId(change.input()), 0, point);
      const auto group = groups.find(change.group());
      if (group == groups.end() || group->second.last_commit() < commit.serial()) continue;
      if (!undone.contains(change.group())) {
        Result<groups::CommitCommand> offsets = DecodeOffsets(group->second);
        if (!offsets.ok()) continue;  // FindUndecodableStates reports it
        undone[change.group()] = *std::move(offsets);
      }
      Undo(change, &undone[change.group()]);
    }
  }
  for (const auto& [name, offsets] : undone) {
    groups[name].set_offsets(offsets.topics.empty() ? ""
                                                    : groups::EncodeCommand(offsets).ToString());
  }
}

/// Retention and `topic trim` do not wait for the watermark, and DeleteRecords only for a while.
void FindLostInputs(const ConsumerGroups& groups, RestorePoint* point) {
  for (const auto& [name, group] : groups) {
    if (group.last_commit() == 0) continue;
    const Result<groups::CommitCommand> offsets = DecodeOffsets(group);
    if (!offsets.ok()) continue;
    for (const auto& [topic_name, committed] : offsets->topics) {
      const auto topic = point->image.FindTopic(topic_name);
      if (topic == nullptr || topic->id != committed.topic_id) continue;
      for (const PartitionInfo& input : topic->partitions) {
        const auto offset = committed.partitions.find(input.partition);
        if (offset == committed.partitions.end()) continue;
        NoteIfDeleted(name, input.group, offset->second.offset, point);
      }
    }
  }
}

}  // namespace

void AddCommitsOfTail(CommitsMessage commits, int64_t tail_ms, const RestorePoint& point,
                      CommitLedger* ledger) {
  for (CommitsMessage::Log& log : *commits.mutable_logs()) {
    for (CommitsMessage::Commit& commit : *log.mutable_commits()) {
      if (!IsFromFastClock(commit.date_ms(), tail_ms)) continue;
      commit.set_date_ms(point.known.DecisionsBefore(commit.stamp().coordinator(), tail_ms));
    }
  }
  ledger->Add(commits, point.transactions.watermark);
}

void DropIncompleteCommits(const CommitLedger& ledger, RestorePoint* point) {
  const CommitFates fates = ledger.Judge(EndsOf(*point));
  RestorePoint::Transactions& transactions = point->transactions;
  for (const auto& [stamp, fate] : fates) {
    transactions.pending_ms.push_back(fate.date_ms);
    if (fate.is_dropped) transactions.dropped_ms.push_back(fate.date_ms);
  }
  std::ranges::sort(transactions.pending_ms);
  std::ranges::sort(transactions.dropped_ms);
  for (const auto& [group, log] : ledger.logs()) {
    if (point->partitions.contains(group)) {
      AbortRecords(log, fates, &point->partitions.at(group));
    } else if (point->positions.contains(group)) {
      UndoOffsets(log, fates, point->offsets[group], point);
    }
  }
  for (const auto& [shard, groups] : point->offsets) FindLostInputs(groups, point);
}

}  // namespace jangada::server::backup
