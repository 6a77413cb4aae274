#include "client/cli/commands/consume_ranges.h"

#include <algorithm>

#include "client/cli/output/partition_table.h"

namespace jangada::client {
namespace {

using Kind = StartPosition::Kind;

/// How a position is asked for, beside the two ends.
OffsetQuery QueryOf(const TopicPartition& where, const StartPosition& position) {
  if (position.kind != Kind::kTime) return {.where = where, .at = OffsetQuery::At::kEarliest};
  return {.where = where, .at = OffsetQuery::At::kTimestamp, .timestamp_ms = position.time_ms};
}

/// A partition as it is when the command begins.
struct Ends {
  int64_t first = 0;
  int64_t stable_end = 0;   // for this reader, which an open transaction may hold back
  int64_t end = 0;          // the same, unless the reader waits for those transactions
  int64_t records_end = 0;  // before the markers and aborted records that follow the last record
  int64_t high_watermark = 0;
};

Ends EndsOf(const OffsetAnswer& earliest, const OffsetAnswer& latest,
            const ConsumeOptions& options) {
  if (IsolationOf(options) == Isolation::kReadUncommitted) {
    return {earliest.offset, latest.offset, latest.offset, latest.offset, latest.offset};
  }
  // A read to the end has every record that was acknowledged before it.
  const int64_t end = StopsAtEnd(options) ? latest.offset : latest.last_stable_offset;
  return {earliest.offset, latest.last_stable_offset, end, std::min(end, latest.records_end_offset),
          latest.offset};
}

/// Where `position` lies. `at_time`: what the partition answered, if it is a time.
int64_t OffsetOf(const StartPosition& position, const Ends& ends, const OffsetAnswer& at_time) {
  switch (position.kind) {
    case Kind::kBeginning: return ends.first;
    case Kind::kEnd: return ends.end;
    case Kind::kOffset: return position.offset;
    case Kind::kLast: return std::max(ends.first, ends.records_end - position.offset);
    case Kind::kTime: return at_time.offset < 0 ? ends.end : std::min(at_time.offset, ends.end);
  }
  return ends.first;
}

}  // namespace

Result<std::vector<TopicPartition>> PartitionsToRead(const Context& context,
                                                     const ConsumeOptions& options) {
  std::vector<TopicPartition> partitions;
  for (const std::string& topic : options.topics) {
    TRY_ASSIGN(const auto numbers, PartitionsOf(context, topic, options.partitions));
    for (const int32_t number : numbers) partitions.push_back({topic, number});
  }
  return partitions;
}

Result<ReadRanges> FindRanges(const Context& context, const std::vector<TopicPartition>& partitions,
                              const StartPosition& from, const StartPosition& until,
                              const ConsumeOptions& options) {
  std::vector<OffsetQuery> both_ends;
  std::vector<OffsetQuery> positions;
  for (const TopicPartition& where : partitions) {
    both_ends.push_back({.where = where, .at = OffsetQuery::At::kEarliest});
    both_ends.push_back({.where = where, .at = OffsetQuery::At::kLatest});
    positions.push_back(QueryOf(where, from));
    positions.push_back(QueryOf(where, until));
  }
  // One after the other: a time after the last record means the end as it was before.
  TRY_ASSIGN(const auto known, context.client.ListOffsets(both_ends, context.timeout_ms));
  TRY_ASSIGN(const auto found, context.client.ListOffsets(positions, context.timeout_ms));
  ReadRanges ranges;
  for (size_t i = 0; i < partitions.size(); ++i) {
    const Ends ends = EndsOf(known[2 * i], known[2 * i + 1], options);
    // A group that begins at the end must not skip the records of an open transaction.
    const ReadRange range{
        .start = from.kind == Kind::kEnd ? ends.stable_end : OffsetOf(from, ends, found[2 * i]),
        .end = OffsetOf(until, ends, found[2 * i + 1])};
    const bool is_found =
        from.kind == Kind::kTime;  // perhaps behind an end that was asked for before
    if (!is_found && (range.start < ends.first || range.start > ends.high_watermark)) {
      return Error{ErrorCode::kOffsetOutOfRange,
                   "partition " + std::to_string(partitions[i].partition) +
                       OfTopic(options, partitions[i].topic) + " holds offsets " +
                       std::to_string(ends.first) + " to " + std::to_string(ends.high_watermark) +
                       "; " + std::to_string(range.start) +
                       " is not among them; begin at one of them, or with --from beginning or end"};
    }
    ranges[partitions[i]] = range;
  }
  return ranges;
}

Result<ReadRanges> WholeRanges(const Context& context, const ConsumeOptions& options) {
  TRY_ASSIGN(const auto partitions, PartitionsToRead(context, options));
  return FindRanges(context, partitions, {.kind = Kind::kBeginning}, {.kind = Kind::kEnd}, options);
}

}  // namespace jangada::client
