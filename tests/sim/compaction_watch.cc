#include "tests/sim/compaction_watch.h"

#include "base/log.h"
#include "storage/rocks/db/rows.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

using history::Anomaly;
using server::TopicPartition;
using Verdict = CompactedLog::Verdict;

constexpr int64_t kLookAfterUs = 100'000;

std::string NodeName(NodeId node) { return "node " + std::to_string(node.value()); }

}  // namespace

CompactionWatch::CompactionWatch(ClientContext& context, Cluster& cluster)
    : context_(context), cluster_(cluster) {
  if (!context.swarm.compaction.IsOn()) return;
  cluster.checker().AddEntryHook(
      [this](GroupId group, const server::ClusterMetadata& metadata, const raft::Entry& entry) {
        const auto topic = metadata.FindTopicOfGroup(group);
        if (topic == nullptr || topic->name != context_.swarm.compaction.topic().name) return;
        const TopicPartition where{topic->name, metadata.FindGroup(group)->partition};
        names_[group] = where;
        partitions_[where].group = group;
        OnCommitted(*topic, where, entry);
      });
  cluster.checker().SetCleanedHook([this](NodeId node, GroupId group, const raft::Entry& entry) {
    if (names_.contains(group)) OnCleaned(node, group, entry);  // else it is another workload's
  });
}

void CompactionWatch::Report(const std::string& who, const TopicPartition& where,
                             const Verdict& verdict) {
  if (!verdict) return;
  context_.judge.Fail(
      verdict->name,
      who + ", group " + std::to_string(partitions_[where].group.value()) + ": " + verdict->what);
}

void CompactionWatch::OnAcknowledged(const TopicPartition& where,
                                     const std::vector<storage::Record>& records, int64_t offset) {
  const CompactedLog& log = Of(where);
  for (const storage::Record& record : records) {
    if (offset >= log.end() || log.At(offset).headers != record.headers) {
      return Report("a producer", where,
                    Anomaly{"lost-write", "its record is not at " + std::to_string(offset)});
    }
    ++offset;
  }
}

// ---- the leaders' decisions ----

void CompactionWatch::OnCommitted(const server::TopicInfo& topic, const TopicPartition& where,
                                  const raft::Entry& entry) {
  Partition& partition = partitions_[where];
  partition.log.Append(entry);
  if (entry.type != raft::EntryType::kCommand) return;
  const LogPoints before = partition.log.points();
  const LogPoints now = cluster_.checker().PointsOf(partition.group);
  partition.log.Allow(now);
  log::Debug("group {} entry {}: start {}, horizon {}, cleaned everywhere {}, clean point {}",
             partition.group.value(), entry.index, now.log_start, now.delete_horizon,
             now.cleaned_everywhere, now.clean_point);
  const server::TopicConfig config = server::ParseTopicConfig(topic.configs).value();
  const auto report = [&](const Verdict& verdict) { Report("a leader", where, verdict); };
  if (now.log_start > 0 && !config.deletes_old && before.clean_point > 0 &&
      now.log_start > before.log_start) {
    report(Anomaly{"trim", "it deletes records of a topic that is only compacted"});
  }
  if (now.clean_point > before.clean_point) {
    partition.rises[now.clean_point] = {context_.world.now_us(), entry.index};
    report(JudgeCleanPoint(partition, before, config));
  }
  if (now.delete_horizon > now.cleaned_everywhere || now.cleaned_everywhere > now.clean_point) {
    return report(Anomaly{"clean-points", "the horizon or the members are beyond the clean point"});
  }
  if (now.cleaned_everywhere > before.cleaned_everywhere) {
    report(JudgeEverywhere(partition, entry.index));
  }
  if (now.delete_horizon == before.delete_horizon) return;
  context_.reached.Count(Rare::kHorizonRaised);
  const int64_t kept_us =
      context_.world.now_us() - partition.rises.lower_bound(now.delete_horizon)->second.at_us;
  if (kept_us + kMs >= config.delete_retention_ms * kMs) return;
  report(Anomaly{"delete-retention", "tombstones below " + std::to_string(now.delete_horizon) +
                                         " go after " + std::to_string(kept_us / kMs) + " ms"});
}

Verdict CompactionWatch::JudgeCleanPoint(const Partition& partition, const LogPoints& before,
                                         const server::TopicConfig& config) const {
  const CompactedLog& log = partition.log;
  const LogPoints& now = log.points();
  const std::string point = "the clean point " + std::to_string(now.clean_point);
  if (now.clean_point > log.StableOffset()) {
    return Anomaly{"cleans-unstable", point + " is beyond " + std::to_string(log.StableOffset())};
  }
  if (config.min_compaction_lag_ms == 0) return std::nullopt;
  for (int64_t at = std::max(before.clean_point, now.log_start); at < now.clean_point; ++at) {
    const int64_t age_ms = context_.NowMs() - log.At(at).timestamp_ms;
    if (log.IsMarker(at) || age_ms >= config.min_compaction_lag_ms) continue;
    return Anomaly{"compaction-lag", point + " is beyond offset " + std::to_string(at) +
                                         ", which is " + std::to_string(age_ms) + " ms old"};
  }
  return std::nullopt;
}

/// Only where the members are still those of the time when the clean point came so far.
Verdict CompactionWatch::JudgeEverywhere(const Partition& partition, raft::Index index) {
  const GroupId group = partition.group;
  const LogPoints& points = partition.log.points();
  const std::optional<NodeId> leader = cluster_.LeaderOf(group);
  if (!leader || points.cleaned_everywhere <= points.log_start) return std::nullopt;
  const raft::RaftStatus status = cluster_.node(*leader).FindReplica(group)->status();
  const Rise& rise = partition.rises.lower_bound(points.cleaned_everywhere)->second;
  if (status.commit < index || status.membership.index > rise.index) return std::nullopt;
  for (const NodeId member : status.membership.membership.Members()) {
    const int64_t cleaned_to = CleanedTo(member, group);
    if (cleaned_to >= points.cleaned_everywhere) continue;
    if (cluster_.checker().HasLostRows(member, group)) continue;
    return Anomaly{"cleaned-everywhere", "it says " + std::to_string(points.cleaned_everywhere) +
                                             ", and " + NodeName(member) + " has cleaned up to " +
                                             std::to_string(cleaned_to)};
  }
  return std::nullopt;
}

// ---- the replicas ----

void CompactionWatch::OnCleaned(NodeId node, GroupId group, const raft::Entry& entry) {
  const TopicPartition& where = names_.at(group);
  const CompactedLog& log = Of(where);
  Excerpt left{.from = log.OffsetOf(entry.first_index()), .to = log.OffsetOf(entry.index + 1)};
  if (entry.type == raft::EntryType::kRecords) {
    Report(NodeName(node), where,
           CompactedLog::Unpack(entry.payload.view(), entry.base_offset, &left));
  }
  Report(NodeName(node), where, log.Judge(left));
  LookSoon(node, group);
}

void CompactionWatch::LookSoon(NodeId node, GroupId group) {
  if (!changed_.insert({node, group}).second) return;
  context_.world.After(kLookAfterUs, [this, node, group] {
    changed_.erase({node, group});
    ReadCopy(node, names_.at(group));
  });
}

int64_t CompactionWatch::CleanedTo(NodeId node, GroupId group) {
  const SimDisk::Table& rows = cluster_.node(node).disk().kept(Family::kMeta);
  const auto row = rows.find(storage::MetaKey(group, storage::MetaTag::kCleaned));
  // The mark of a replica that is being refilled is void.
  const bool is_damaged = rows.contains(storage::MetaKey(group, storage::MetaTag::kDamaged));
  if (row == rows.end() || is_damaged) return 0;
  return storage::DecodeCleanedMark(row->second).value_or(storage::CleanedMark()).clean_point;
}

CompactionWatch::Copy CompactionWatch::ReadCopy(NodeId node, const TopicPartition& where) {
  const GroupId group = partitions_[where].group;
  const CompactedLog& log = Of(where);
  const raft::IndexRange range = cluster_.checker().HeldCommitted(node, group);
  if (range.empty()) return {};
  Copy copy{.held = {.from = log.OffsetOf(range.first), .to = log.OffsetOf(range.last + 1)}};
  const SimDisk::Table& rows = cluster_.node(node).disk().kept(Family::kEntries);
  const auto end = rows.upper_bound(storage::EntryKey(group, range.last));
  // While a damaged gap is replaced piece by piece, rows overlap or leave holes.
  const bool is_damaged = cluster_.node(node).disk().rotten() > 0;
  raft::Index next = range.first;
  raft::Term gap_term = 0;  // of the row before, if that holds neither records nor a membership
  for (auto row = rows.lower_bound(storage::GroupKey(group)); row != end; ++row) {
    const raft::Entry entry =
        storage::DecodeEntry(group, storage::IndexOfKey(row->first), row->second).value().entry;
    const raft::Index first = std::max(entry.first_index(), range.first);
    if (first > next && is_damaged) return {};
    if (entry.index < next || (first != next && !is_damaged)) break;
    next = entry.index + 1;
    const bool has_records = entry.type == raft::EntryType::kRecords;
    if (has_records) {
      Report(NodeName(node), where,
             CompactedLog::Unpack(entry.payload.view(), entry.base_offset, &copy.held));
    }
    const bool is_gap = !has_records && entry.type != raft::EntryType::kMembership;
    const bool is_clean = entry.base_offset < log.points().clean_point;
    if (is_gap && is_clean && entry.term == gap_term) ++copy.joinable_rows;
    gap_term = is_gap ? entry.term : 0;
  }
  if (next != range.last + 1) {
    Report(NodeName(node), where,
           Anomaly{"disk-order", "no row, or more than one, has entry " + std::to_string(next)});
  }
  Report(NodeName(node), where, log.JudgeReplica(copy.held, CleanedTo(node, group)));
  return copy;
}

std::string CompactionWatch::WhyNotClean(const TopicPartition& where) {
  const Partition& partition = partitions_[where];
  const CompactedLog& log = partition.log;
  const std::string name = "group " + std::to_string(partition.group.value());
  if (log.points().log_start == log.end()) return "";
  if (log.points().clean_point < log.end()) {
    return name + " ends at " + std::to_string(log.end()) + ", and its clean point is " +
           std::to_string(log.points().clean_point);
  }
  const auto voters = cluster_.VotersOf(partition.group);
  if (!voters) return name + " has no leader, or changes its members";
  for (const NodeId node : *voters) {
    const std::string who = name + " on " + NodeName(node);
    const Copy copy = ReadCopy(node, where);
    if (copy.held.to < log.end()) return who + " has not caught up";
    if (const int64_t offset = log.FirstLeftOver(copy.held); offset >= 0) {
      return who + " still holds offset " + std::to_string(offset) + "; the horizon is " +
             std::to_string(log.points().delete_horizon) + ", cleaned everywhere " +
             std::to_string(log.points().cleaned_everywhere) + ", the end " +
             std::to_string(log.end());
    }
    if (copy.joinable_rows > 0) {
      return who + " has " + std::to_string(copy.joinable_rows) + " rows more than it needs";
    }
  }
  return "";
}

}  // namespace jangada::sim
