#include "client/cli/commands/compact_tombstones.h"

#include <algorithm>

#include "client/cli/commands/consume_ranges.h"

namespace jangada::client {
namespace {

using OffsetByPartition = std::map<int32_t, int64_t>;

constexpr int64_t kAskAgainUs = 200'000;

/// The last tombstone of each range from its clean point on. For a user who may not read the topic,
/// that is the last record.
Result<OffsetByPartition> SparedTombstones(const Context& context, const ConsumeOptions& options,
                                           ReadRanges ranges, const OffsetByPartition& clean_points,
                                           const StopSignal& stop) {
  std::erase_if(ranges, [&](const auto& one) {
    const auto clean_point = clean_points.find(one.first.partition);
    return clean_point == clean_points.end() || clean_point->second >= one.second.end;
  });
  OffsetByPartition spared;
  if (ranges.empty()) return spared;
  for (auto& [where, range] : ranges) {
    range.start = std::max(range.start, clean_points.at(where.partition));
  }
  const Status read = ReadRecords(context, options, ranges, /*from_beginning=*/true, stop,
                                  [&spared](const TopicPartition& where, const Record& record) {
                                    if (!record.value) spared[where.partition] = record.offset;
                                  });
  if (read.ok()) return spared;
  if (read.error().code != ErrorCode::kPermissionDenied) return read.error();
  for (const auto& [where, range] : ranges) spared[where.partition] = range.end - 1;
  return spared;
}

}  // namespace

Result<OffsetByPartition> CompactPastTombstones(const Context& context, const std::string& topic,
                                                const std::vector<int32_t>& partitions,
                                                const StopSignal& stop) {
  const ConsumeOptions options{
      .topics = {topic}, .partitions = partitions, .isolation = "read-uncommitted"};
  const auto ask = [&] {
    return context.client.CompactTopic(topic, partitions, context.timeout_ms);
  };
  TRY_ASSIGN(const ReadRanges ranges, WholeRanges(context, options));
  TRY_ASSIGN(OffsetByPartition clean_points, ask());
  TRY_ASSIGN(OffsetByPartition spared,
             SparedTombstones(context, options, ranges, clean_points, stop));
  const int64_t deadline_us = NowUs() + (context.timeout_ms * 1000);
  while (!spared.empty() && NowUs() < deadline_us && stop.WaitFor(kAskAgainUs)) {
    TRY_ASSIGN(clean_points, ask());
    std::erase_if(spared, [&](const auto& one) { return one.second < clean_points[one.first]; });
  }
  if (spared.empty()) return clean_points;
  const auto [partition, offset] = *spared.begin();
  return Error{ErrorCode::kTimeout,
               "no pass may cover the tombstone at offset " + std::to_string(offset) + " of " +
                   topic + "/" + std::to_string(partition) +
                   " yet, so its key's values stay: it lies behind an open transaction, or within "
                   "min.compaction.lag.ms. See `jangada topic describe " +
                   topic + "`, and try again"};
}

}  // namespace jangada::client
