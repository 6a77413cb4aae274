#include "server/backup/commits/commit_notes.h"

#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "server/groups/coordinator.h"
#include "server/transactions/coordinator.h"

namespace jangada::server::backup {
namespace {

using bucket::AdvanceWatermark;
using bucket::PendingCommits;
using groups::CommittedOffsets;
using transactions::CommitDecision;

/// Of one log in a report, however many logs share its bytes.
constexpr size_t kLeastReportedCommits = 16;

/// Calls `visit(group, replica, pending commits)` for each log that serves as the leader.
void ForEachLedLog(ShardReplicas& host, const auto& visit) {
  for (const GroupId group : host.Groups()) {
    Replica& replica = host.Find(group)->replica();
    if (!replica.IsReadyLeader()) continue;
    if (const Partition* partition = host.FindPartition(group)) {
      const PartitionCore& core = partition->core();
      if (!core.is_restoring()) visit(group, replica, core.state().pending());
    } else if (const groups::Coordinator* offsets = host.FindCoordinator(group)) {
      visit(group, replica, offsets->state().pending());
    } else {
      visit(group, replica, host.FindTransactions(group)->table().pending());
    }
  }
}

Bytes EncodeFor(const PendingCommits<CommittedRecords>&, const AdvanceWatermark& command) {
  return EncodeCommand(PartitionCommand(command));
}
Bytes EncodeFor(const PendingCommits<CommittedOffsets>&, const AdvanceWatermark& command) {
  return groups::EncodeCommand(command);
}
Bytes EncodeFor(const PendingCommits<CommitDecision>&, const AdvanceWatermark& command) {
  return transactions::EncodeCommand(command);
}

// ---- commits as messages ----

/// What is needed to write the commits of one log.
struct Naming {
  const ClusterMetadata& metadata;
  bool is_current = true;  // it knows every topic that the log's commits name
};

/// See OffsetChange.input in bucket_objects.proto.
uint64_t InputOf(const CommittedOffsets::Change& change, const Naming& naming) {
  std::shared_ptr<const TopicInfo> topic = naming.metadata.FindTopic(change.topic);
  if (topic == nullptr || topic->id != change.topic_id) {
    // It may be in the trash, or renamed from there.
    const auto all = naming.metadata.StoredTopics();
    const auto found = std::ranges::find(all, change.topic_id, &TopicInfo::id);
    topic = found == all.end() ? nullptr : *found;
  }
  if (topic != nullptr && change.partition >= 0 &&
      change.partition < std::ssize(topic->partitions)) {
    return topic->partitions[static_cast<size_t>(change.partition)].group.value();
  }
  return naming.is_current ? 0 : std::numeric_limits<uint64_t>::max();
}

void WritePart(const CommittedRecords& records, const Naming&, CommitsMessage::Commit* out) {
  out->set_producer_id(records.producer_id);
  out->set_first_offset(records.first_offset);
  out->set_marker_offset(records.marker_offset);
}

void WritePart(const CommitDecision& decision, const Naming&, CommitsMessage::Commit* out) {
  out->set_id_checksum(decision.id_checksum);
  for (const GroupId participant : decision.participants)
    out->add_participants(participant.value());
}

void WritePart(const CommittedOffsets& offsets, const Naming& naming, CommitsMessage::Commit* out) {
  for (const CommittedOffsets::Change& change : offsets.changes) {
    CommitsMessage::OffsetChange* to = out->add_offsets();
    to->set_group(change.group);
    to->set_topic(change.topic);
    to->set_topic_id(change.topic_id.Raw());
    to->set_partition(change.partition);
    to->set_input(InputOf(change, naming));
    to->set_offset(change.offset);
    if (!change.previous) continue;
    CommitsMessage::CommittedOffset* previous = to->mutable_previous();
    previous->set_offset(change.previous->offset);
    previous->set_leader_epoch(change.previous->leader_epoch);
    previous->set_metadata(change.previous->metadata);
    previous->set_commit_ms(change.previous->commit_ms);
  }
}

template <class Commit>
void WriteCommits(GroupId group, std::span<const Commit> commits, const Naming& naming,
                  const NotedDates& dates, CommitsMessage* out) {
  if (commits.empty()) return;
  CommitsMessage::Log* log = out->add_logs();
  log->set_group(group.value());
  for (const Commit& commit : commits) {
    CommitsMessage::Commit* to = log->add_commits();
    WriteStamp(commit.stamp, to->mutable_stamp());
    to->set_serial(commit.serial);
    to->set_date_ms(commit.date_ms);
    WritePart(commit.part, naming, to);
    if (to->offsets_size() > 0) to->set_noted_ms(dates.DateOf(commit.serial));
  }
}

// ---- the report ----

/// How many of a log's oldest commits are reported, if that share of all fits into the report.
template <class Commit>
size_t CountReported(std::span<const Commit> commits, double share) {
  const auto count = static_cast<size_t>(share * static_cast<double>(commits.size()));
  return std::min(commits.size(), std::max(count, kLeastReportedCommits));
}

/// A reader of records whose commit is not reported must not pass for whole.
void ReportLimit(GroupId group, const Replica&,
                 std::span<const PendingCommits<CommittedRecords>::Commit> left_out, int64_t,
                 v1::bucket::CommitReport* report) {
  if (left_out.empty()) return;
  for (v1::bucket::CommitReport::Partition& partition : *report->mutable_partitions()) {
    if (partition.group() != group.value()) continue;
    for (const auto& commit : left_out) {
      if (commit.part.first_offset < 0) continue;
      partition.set_stable_offset(std::min(partition.stable_offset(), commit.part.first_offset));
    }
  }
}

void ReportLimit(GroupId group, const Replica& replica,
                 std::span<const PendingCommits<CommitDecision>::Commit> left_out, int64_t date_ms,
                 v1::bucket::CommitReport* report) {
  CommitStamp through{group.value(), replica.status().term, replica.applied()};
  if (!left_out.empty()) {
    through = left_out.front().stamp;
    --through.index;
    const int64_t first_ms = left_out.front().date_ms;
    date_ms = IsFromFastClock(first_ms, date_ms) ? 0 : std::min(date_ms, first_ms);
  }
  v1::bucket::CommitReport::Coordinator* coordinator = report->add_coordinators();
  WriteStamp(through, coordinator->mutable_through());
  coordinator->set_through_ms(date_ms);
}

void ReportLimit(GroupId, const Replica&, std::span<const PendingCommits<CommittedOffsets>::Commit>,
                 int64_t, v1::bucket::CommitReport*) {}

}  // namespace

void ShardCommits::Merge(const ShardCommits& other) {
  watermark.Merge(other.watermark);
  unnoted.MergeFrom(other.unnoted);
  newest_unnoted.Merge(other.newest_unnoted);
  newest_noted.Merge(other.newest_noted);
  report.MergeFrom(other.report);
}

void CommitNotes::Write(ShardReplicas& host, const Request& request, ShardCommits* commits) {
  size_t pending_bytes = 1;
  ForEachLedLog(host, [&](GroupId, Replica&, const auto& log) { pending_bytes += log.bytes(); });
  const double reported_share =
      static_cast<double>(request.report_bytes) / static_cast<double>(pending_bytes);
  std::map<GroupId, Noted> before = std::exchange(noted_, {});
  ForEachLedLog(host, [&](GroupId group, Replica& replica, const auto& log) {
    commits->watermark.Merge(log.watermark());
    if (log.unstamped_ms() <= request.date_ms + ClusterClock::kFarMs) {
      commits->watermark.Merge({.forced_ms = log.unstamped_ms()});
    }
    const groups::Coordinator* offsets = host.FindCoordinator(group);
    const Naming naming{
        request.metadata,
        offsets == nullptr || offsets->state().metadata_version() <= request.metadata.version};
    const std::span all(log.commits());
    const size_t reported = CountReported(all, std::min(reported_share, 1.0));
    ReportLimit(group, replica, all.subspan(reported), request.date_ms, &commits->report);
    if (all.empty()) return;

    const raft::Term term = replica.status().term;
    Noted& known = noted_[group] = std::move(before[group]);
    if (known.term != term) known = {.term = term};
    known.dates.Note(all.front().serial, all.back().serial, request.date_ms);
    WriteCommits(group, all.first(reported), naming, known.dates,
                 commits->report.mutable_pending());
    size_t noted = 0;
    for (const auto& commit : all) {
      const bool is_noted = commit.serial <= known.serial;
      (is_noted ? commits->newest_noted : commits->newest_unnoted).Raise(commit.stamp);
      if (is_noted) ++noted;
    }
    WriteCommits(group, all.subspan(noted), naming, known.dates, &commits->unnoted);
    known.serial = log.last_serial();
  });
}

v1::bucket::WatermarkAnswer AdvanceLedLogs(ShardReplicas& host, const AdvanceWatermark& command) {
  CommitWatermark watermark;
  HighestStamps newest;
  ForEachLedLog(host, [&](GroupId, Replica& replica, const auto& log) {
    watermark.Merge(log.watermark());
    bool changes = log.watermark().HasFutureDates(command.date_ms);
    for (const auto& commit : log.commits()) {
      changes = changes || command.watermark.through.Covers(commit.stamp);
      newest.Raise(commit.stamp);
    }
    if (!changes) return;
    // If it is lost, the next watermark covers those commits too.
    replica.Append(raft::EntryType::kCommand, EncodeFor(log, command), 0,
                   [](const Result<Proposed>&) {});
  });
  v1::bucket::WatermarkAnswer answer;
  WriteWatermark(watermark, answer.mutable_watermark());
  WriteStamps(newest, answer.mutable_newest_commits());
  return answer;
}

}  // namespace jangada::server::backup
