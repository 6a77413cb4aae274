// jangada group list | describe | reset-offsets | delete
#include <algorithm>
#include <atomic>
#include <iostream>
#include <map>
#include <memory>
#include <set>
#include <thread>
#include <utility>

#include "base/printable.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/input/start_position.h"
#include "client/cli/output/group_names.h"
#include "client/cli/output/json.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"
#include "client/waits.h"

namespace jangada::client {
namespace {

Option GroupArgument(std::string* group) {
  return {.names = "GROUP", .target = group, .help = "The consumer group's name", .required = true};
}

/// "-" where nothing is known.
std::string NumberOrNothing(int64_t number) { return number < 0 ? "" : std::to_string(number); }
std::string SecondsOrNothing(int64_t ms) {
  return ms < 0 ? "" : Fixed(static_cast<double>(ms) / 1000, 1);
}

Table::Cell MissedCell(int64_t records) {
  return {NumberOrNothing(records), records > 0 ? Tone::kBad : Tone::kPlain};
}

void ExplainMissed() {
  std::cerr << "jangada: warning: MISSED records were deleted before the group read them; keep "
               "records for longer, and accept the loss with `jangada group reset-offsets`\n";
}

// ---- list ----

/// Describes some groups at a time, until `end_us`.
std::vector<GroupLag> LagsOf(Client& client, const GroupListView& view, int64_t end_us) {
  constexpr size_t kSideBySide = 8;
  std::vector<GroupLag> lags(view.groups.size());
  std::atomic<size_t> next = 0;
  const auto describe = [&] {
    for (size_t i = next++; i < lags.size(); i = next++) {
      const int64_t left_ms = (end_us - NowUs()) / 1000;
      if (left_ms <= 0) return;
      const Result<GroupView> group = client.DescribeGroup(view.groups[i].group, left_ms);
      if (group.ok()) lags[i] = LagWhereCommitted(*group);
    }
  };
  std::vector<std::thread> threads;
  while (threads.size() < std::min(kSideBySide, lags.size())) threads.emplace_back(describe);
  for (std::thread& thread : threads) thread.join();
  return lags;
}

Table GroupsTable(const GroupListView& view, const std::vector<GroupLag>& lags, bool with_missed) {
  std::vector<std::string> header = {"GROUP", "STATE", "API", "COORDINATOR", "LAG", "LAG-SECONDS"};
  const bool with_type =
      std::ranges::count(view.groups, GroupType::kConsumer, &GroupEntry::type) > 0;
  if (with_type) header.emplace_back("TYPE");
  if (with_missed) header.emplace_back("MISSED");
  Table table(header);
  for (const GroupEntry& group : view.groups) {
    const GroupLag& lag = lags[table.rows()];
    std::vector<Table::Cell> row = {
        group.group,       NameOf(group.state),          NameOf(group.door),
        group.coordinator, NumberOrNothing(lag.records), SecondsOrNothing(lag.ms)};
    if (with_type) row.emplace_back(NameOf(group.type));
    if (with_missed) row.push_back(MissedCell(lag.missed_records));
    table.Add(std::move(row));
  }
  return table;
}

Status ListGroups(const Context& context) {
  TRY_ASSIGN(const GroupListView view, context.client.ListGroups(context.timeout_ms));
  // Partitions without a leader must not hold up the list for the whole timeout.
  const std::vector<GroupLag> lags =
      LagsOf(context.client, view, NowUs() + BoundedMs(context.timeout_ms) / 2 * 1000);
  if (context.output.json) {
    TRY(context.output.Print(json::Groups(view, lags)));
  } else {
    const bool missed =
        std::ranges::any_of(lags, [](const GroupLag& lag) { return lag.missed_records > 0; });
    TRY(context.output.Print(GroupsTable(view, lags, missed).ToString(context.output.color)));
    if (missed) ExplainMissed();
  }
  if (view.unanswered.empty()) return {};
  return Error{ErrorCode::kUnavailable,
               "these nodes did not answer or await an election, so that groups may be missing: " +
                   JoinNumbers(view.unanswered)};
}

Command GroupListRow() {
  return {.name = "list",
          .about = "All consumer groups, of both APIs, and their lag",
          .more =
              "STATE: stable; empty (no members: what was committed is kept); preparing-rebalance "
              "and completing-rebalance (partitions are being assigned). API: kafka or grpc, "
              "whichever its members use. LAG: records that it has not read. LAG-SECONDS: the age "
              "of the oldest of them. Both are left out where it has committed nothing, or a "
              "partition does not answer, and in place of 0 while it reads a partition that has "
              "records but no commit. TYPE, shown unless all are classic: consumer where the "
              "coordinator assigns the partitions. MISSED, shown only if there are any: records "
              "that were "
              "deleted before it read them.",
          .examples = {{"All groups", "jangada group list"}},
          .json = R"({"groups": [{"group": "string", "state": "string", "door": "string|null",
 "coordinator": "integer", "lag_records": "integer|null", "lag_seconds": "number|null",
 "missed_records": "integer|null", "type": "string"}],
 "unanswered": ["integer"]})",
          .also = {"ls", "show"},
          .run = ListGroups};
}

// ---- describe ----

struct DescribeOptions {
  std::string group;
  bool members = false;
};

std::string MembersTable(const GroupView& group, bool color) {
  const bool with_type = group.type == GroupType::kConsumer;
  std::vector<std::string> header = {"MEMBER", "CLIENT", "HOST", "PARTITIONS"};
  if (with_type) header.emplace_back("TYPE");
  Table table(header);
  for (const GroupMemberView& member : group.members) {
    std::map<std::string, std::vector<int32_t>> by_topic;
    for (const TopicPartition& where : member.partitions) {
      by_topic[where.topic].push_back(where.partition);
    }
    std::vector<std::string> topics;
    for (const auto& [topic, partitions] : by_topic) {
      topics.push_back(topic + "[" + JoinNumbers(partitions) + "]");
    }
    std::vector<Table::Cell> row = {member.member_id, member.client_id, member.client_host,
                                    Joined(topics, " ")};
    if (with_type) row.emplace_back(NameOf(member.type));
    table.Add(std::move(row));
  }
  return table.ToString(color);
}

std::string LagTable(const GroupView& group, bool color) {
  const bool missed = MissedRecords(group) > 0;
  std::vector<std::string> header = {"TOPIC", "PARTITION",   "COMMITTED", "END",
                                     "LAG",   "LAG-SECONDS", "MEMBER"};
  if (missed) header.emplace_back("MISSED");
  Table table(header);
  for (const GroupPartitionView& partition : group.partitions) {
    const bool answered = partition.error.empty();
    std::vector<Table::Cell> row = {partition.where.topic,
                                    partition.where.partition,
                                    NumberOrNothing(partition.committed_offset),
                                    answered ? std::to_string(partition.log_end_offset) : "",
                                    NumberOrNothing(partition.lag_records),
                                    SecondsOrNothing(partition.lag_ms),
                                    partition.member_id};
    if (missed) row.push_back(MissedCell(MissedRecords(partition)));
    table.Add(std::move(row));
  }
  return table.ToString(color);
}

std::string WhyRebalanced(const GroupRebalance& last) {
  const std::string member = last.member_id.empty() ? "" : " (" + last.member_id + ")";
  return "\nlast rebalanced at " + TimeText(last.at_ms) + " because " +
         Printable(last.description + member) + "\n";
}

Status DescribeGroup(const Context& context, const DescribeOptions& options) {
  TRY_ASSIGN(const GroupView group,
             context.client.DescribeGroup(options.group, context.timeout_ms));
  const bool color = context.output.color;
  TRY(context.output.Print(context.output.json ? json::Group(group)
                           : options.members   ? MembersTable(group, color)
                                               : LagTable(group, color)));
  if (!context.output.json && options.members && group.last_rebalance) {
    TRY(context.output.Print(WhyRebalanced(*group.last_rebalance)));
  }
  if (!context.output.json && !options.members && MissedRecords(group) > 0) ExplainMissed();
  for (const GroupPartitionView& partition : group.partitions) {
    if (partition.error.empty()) continue;
    return Error{ErrorCode::kUnavailable,
                 "how far " + Shown(partition.where) +
                     " is read is not known: " + Sentence(partition.error)};
  }
  return {};
}

Command GroupDescribeRow() {
  const auto options = std::make_shared<DescribeOptions>();
  return {
      .name = "describe",
      .about = "A group's committed offsets, lag and partition assignment",
      .more =
          "LAG: records from the committed offset to the partition's end. LAG-SECONDS: how long "
          "ago "
          "the first of them happened. A partition in which nothing is committed shows neither. "
          "MISSED, shown only if there are any: records that were deleted before the group read "
          "them.",
      .arguments = {GroupArgument(&options->group)},
      .options = {{.names = "--members",
                   .target = &options->members,
                   .help = "Its members and why it last rebalanced, in place of its partitions; -o "
                           "json prints all"}},
      .examples = {{"How far it is behind", "jangada group describe payments"},
                   {"Its members", "jangada group describe payments --members"}},
      .json = R"({"group": "string", "state": "string", "door": "string|null",
 "coordinator": "integer", "assignor": "string|null",
 "lag_records": "integer|null", "lag_seconds": "number|null", "missed_records": "integer|null",
 "members": [{"member": "string", "instance": "string|null", "client": "string", "host": "string",
              "partitions": [{"topic": "string", "partition": "integer"}], "type": "string",
              "target_partitions": [{"topic": "string", "partition": "integer"}]}],
 "partitions": [{"topic": "string", "partition": "integer",
                 "committed": "integer|null", "metadata": "string|null",
                 "start": "integer|null", "end": "integer|null",
                 "lag_records": "integer|null", "lag_seconds": "number|null",
                 "missed_records": "integer|null",
                 "member": "string|null", "error": "string|null"}],
 "type": "string", "epoch": "integer",
 "last_rebalance?": {"cause": "string", "description": "string", "member": "string|null",
                     "at_ms": "integer"}})",
      .also = {"lag", "status", "info"},
      .run = [options](const Context& context) { return DescribeGroup(context, *options); }};
}

// ---- reset-offsets ----

struct ResetOptions {
  std::string group;
  std::string topic;
  std::vector<int32_t> partitions;  // none: all
  std::string to;
  bool dry_run = false;
};

/// Both ends of each partition, and the offset at the time if one is asked for.
struct OffsetPlace {
  int64_t start = 0;
  int64_t end = 0;
  int64_t at_time = -1;
  int64_t stable_end = 0;   // a group that began later would miss a part of an open transaction
  int64_t records_end = 0;  // before the markers and aborted records that follow the last record
};

Result<std::vector<OffsetPlace>> FindPlaces(const Context& context, const ResetOptions& options,
                                            const StartPosition& to,
                                            const std::vector<int32_t>& partitions) {
  using At = OffsetQuery::At;
  const bool by_time = to.kind == StartPosition::Kind::kTime;
  std::vector<OffsetQuery> queries;
  for (const int32_t partition : partitions) {
    const TopicPartition where{options.topic, partition};
    queries.push_back({.where = where, .at = At::kEarliest});
    queries.push_back({.where = where, .at = At::kLatest});
    if (by_time) {
      queries.push_back({.where = where, .at = At::kTimestamp, .timestamp_ms = to.time_ms});
    }
  }
  TRY_ASSIGN(const auto answers, context.client.ListOffsets(queries, context.timeout_ms));
  std::vector<OffsetPlace> places;
  for (size_t i = 0; i < answers.size(); i += by_time ? 3 : 2) {
    places.push_back({.start = answers[i].offset,
                      .end = answers[i + 1].offset,
                      .at_time = by_time ? answers[i + 2].offset : -1,
                      .stable_end = answers[i + 1].last_stable_offset,
                      .records_end = answers[i + 1].records_end_offset});
  }
  return places;
}

Result<int64_t> OffsetAt(const StartPosition& to, const OffsetPlace& place,
                         const TopicPartition& where) {
  switch (to.kind) {
    case StartPosition::Kind::kBeginning: return place.start;
    case StartPosition::Kind::kEnd: return place.stable_end;
    case StartPosition::Kind::kLast:
      return std::max(place.start, std::min(place.stable_end, place.records_end) - to.offset);
    case StartPosition::Kind::kTime: return place.at_time < 0 ? place.stable_end : place.at_time;
    case StartPosition::Kind::kOffset: break;
  }
  if (to.offset >= place.start && to.offset <= place.end) return to.offset;
  return Error{ErrorCode::kOffsetOutOfRange,
               Shown(where) + " holds the offsets " + std::to_string(place.start) + " to " +
                   std::to_string(place.end) + ", not " + std::to_string(to.offset)};
}

using PreviousOffsets = std::optional<std::map<TopicPartition, int64_t>>;

/// An open transaction holds the answer back, and must not hold up the preview.
PreviousOffsets FindPrevious(const Context& context, const std::string& group) {
  constexpr int64_t kPatienceMs = 5'000;
  auto found = context.client.CommittedOffsets(group, std::min(context.timeout_ms, kPatienceMs));
  if (found.ok()) return *std::move(found);
  std::cerr << "jangada: warning: the group's present offsets are not known: "
            << Sentence(found.error().message) << "\n";
  return std::nullopt;
}

std::string ResetTable(const std::vector<GroupOffset>& offsets, const PreviousOffsets& previous,
                       bool color) {
  Table table({"TOPIC", "PARTITION", "OFFSET", "PREVIOUS", "CHANGE"});
  for (const GroupOffset& offset : offsets) {
    const int64_t before =
        previous && previous->contains(offset.where) ? previous->at(offset.where) : -1;
    const int64_t change = offset.offset - before;
    table.Add({offset.where.topic, offset.where.partition, offset.offset, NumberOrNothing(before),
               before < 0 ? "" : (change > 0 ? "+" : "") + std::to_string(change)});
  }
  return table.ToString(color);
}

/// Whether the group would pass records that it has not read. One that has committed nothing in
/// the topic is only being placed.
bool SkipsRecords(const Context& context, const std::string& group,
                  const std::vector<GroupOffset>& offsets, const std::vector<OffsetPlace>& places) {
  const auto committed = context.client.CommittedOffsets(group, context.timeout_ms);
  const auto is_of_topic = [&offsets](const auto& entry) {
    return entry.first.topic == offsets.front().where.topic;
  };
  if (committed.ok() && std::ranges::none_of(*committed, is_of_topic)) return false;
  for (size_t i = 0; i < offsets.size(); ++i) {
    const TopicPartition& where = offsets[i].where;
    const int64_t read_to = committed.ok() && committed->contains(where) ? committed->at(where) : 0;
    const int64_t skipped_to = std::min(offsets[i].offset, places[i].records_end);
    if (skipped_to > std::max(read_to, places[i].start)) return true;
  }
  return false;
}

Status ResetOffsets(const Context& context, const ResetOptions& options) {
  TRY_ASSIGN(const StartPosition to, ParseStartPosition(options.to));
  TRY_ASSIGN(const std::vector<int32_t> partitions,
             PartitionsOf(context, options.topic, options.partitions));
  // The topic may be replaced while the command waits for its confirmation.
  TRY_ASSIGN(const std::string topic_id, TopicIdOf(context, options.topic));
  TRY_ASSIGN(const std::vector<OffsetPlace> places, FindPlaces(context, options, to, partitions));
  std::vector<GroupOffset> offsets;
  for (size_t i = 0; i < partitions.size(); ++i) {
    const TopicPartition where{options.topic, partitions[i]};
    TRY_ASSIGN(const int64_t offset, OffsetAt(to, places[i], where));
    offsets.push_back({.where = where, .offset = offset, .topic_id = topic_id});
  }
  const PreviousOffsets previous =
      options.dry_run ? FindPrevious(context, options.group) : std::nullopt;
  if (!options.dry_run) {
    TRY(ConfirmLoss(context,
                    "let " + options.group + " go on at " + options.to + " in " +
                        Counted(static_cast<int64_t>(offsets.size()), "partition") + " of " +
                        options.topic + "?",
                    [&] { return SkipsRecords(context, options.group, offsets, places); }));
    TRY(context.client.CommitOffsets(options.group, offsets, context.timeout_ms));
  }
  if (context.output.json) {
    return context.output.Print(
        json::ResetOffsets(options.group, offsets, previous, options.dry_run));
  }
  if (options.dry_run)
    return context.output.Print(ResetTable(offsets, previous, context.output.color));
  Table table({"TOPIC", "PARTITION", "OFFSET"});
  for (const GroupOffset& offset : offsets) {
    table.Add({offset.where.topic, offset.where.partition, offset.offset});
  }
  return context.output.Print(table.ToString(context.output.color));
}

Command ResetRow() {
  const auto options = std::make_shared<ResetOptions>();
  return {
      .name = "reset-offsets",
      .about = "Reset a group's committed offsets in a topic",
      .more =
          "The group must have no members, and need not have existed. A time without a record at "
          "or after it means the end. The end lies before the records of open transactions. "
          "Without a terminal, it needs --yes to skip records that the group has yet to read.",
      .arguments = {GroupArgument(&options->group), TopicArgument(&options->topic)},
      .options = {{.names = "--to",
                   .value = "WHERE",
                   .target = &options->to,
                   .help =
                       "beginning, end, an offset, -N (the last N offsets), @milliseconds since "
                       "1970, an age such as 5m, or a time such as 2026-11-22 (local) or "
                       "2026-11-22T04:00:00Z",
                   .required = true},
                  PartitionOption(&options->partitions),
                  {.names = "--dry-run",
                   .target = &options->dry_run,
                   .help = "Show the new offsets beside the previous ones, and change nothing"}},
      .examples = {{"Read all again", "jangada group reset-offsets payments orders --to beginning"},
                   {"Preview a reset to this morning",
                    "jangada group reset-offsets payments orders --to 2026-11-22T06:00:00Z "
                    "--dry-run"},
                   {"Skip one record that can't be processed",
                    "jangada group reset-offsets payments orders --partition 3 --to 1042 --yes"}},
      .json = R"({"group": "string", "changed": "boolean",
 "partitions": [{"topic": "string", "partition": "integer", "offset": "integer",
                 "previous_offset?": "integer|null"}]})",
      .also = {"reset", "seek", "set-offsets", "rewind"},
      .run = [options](const Context& context) { return ResetOffsets(context, *options); }};
}

// ---- delete ----

/// Without its offsets, Kafka's consumers begin at the end by default, and so skip such records.
bool HasUnreadRecords(const Context& context, const std::string& group) {
  const Result<GroupView> view = context.client.DescribeGroup(group, context.timeout_ms);
  if (!view.ok()) return view.error().code != ErrorCode::kNotFound;
  std::set<TopicPartition> committed;
  std::set<std::string> topics;
  for (const GroupPartitionView& partition : view->partitions) {
    if (partition.committed_offset < 0) continue;
    if (partition.lag_records != 0) return true;
    committed.insert(partition.where);
    topics.insert(partition.where.topic);
  }
  if (topics.empty()) return false;
  // No lag counts a partition without a commit, or what lies behind an open transaction.
  const auto states =
      context.client.DescribePartitions({topics.begin(), topics.end()}, context.timeout_ms);
  return !states.ok() || std::ranges::any_of(*states, [&](const PartitionStateView& state) {
    return !state.from_leader || state.holding_transaction ||
           (!committed.contains(state.where) && state.high_watermark > state.log_start_offset);
  });
}

Status DeleteGroup(const Context& context, const std::string& group) {
  TRY(ConfirmLoss(context,
                  "delete the consumer group " + group + " with all that it has committed?",
                  [&] { return HasUnreadRecords(context, group); }));
  TRY(context.client.DeleteGroup(group, context.timeout_ms));
  return Answer(context, json::DeletedGroup(group), "deleted group " + group);
}

Command GroupDeleteRow() {
  const auto group = std::make_shared<std::string>();
  return {.name = "delete",
          .about = "Delete a group without members, with what it has committed",
          .more = "Without a terminal, it needs --yes if the group has records left to read.",
          .arguments = {GroupArgument(group.get())},
          .examples = {{"Without confirmation", "jangada group delete payments --yes"}},
          .json = R"({"group": "string", "deleted": "boolean"})",
          .also = {"rm", "remove", "drop"},
          .run = [group](const Context& context) { return DeleteGroup(context, *group); }};
}

}  // namespace

Command GroupCommands() {
  return {.name = "group",
          .about = "List, describe or delete consumer groups, or reset their offsets",
          .examples = {{"All groups", "jangada group list"}},
          .also = {"groups", "consumer-groups"},
          .commands = {GroupListRow(), GroupDescribeRow(), ResetRow(), GroupDeleteRow()}};
}

}  // namespace jangada::client
