#include "client/cli/commands/consume_latest.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/input/latest_values.h"
#include "client/cli/output/json.h"
#include "client/cli/output/record_format.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr int64_t kLeastMemoryBytes = 64 << 10;
constexpr size_t kPrintBytes = 1 << 20;

/// A compaction that overtakes the reading removes records for the sake of newer ones behind its
/// end, and their keys would be missing. Returns what must be read too, and moves the ends there.
Result<ReadRanges> ExtendToCleanPoints(const Context& context, const std::string& topic,
                                       ReadRanges& ranges) {
  TRY_ASSIGN(const auto states, context.client.DescribePartitions({topic}, context.timeout_ms));
  ReadRanges more;
  for (const PartitionStateView& state : states) {
    const auto range = ranges.find(state.where);
    if (range == ranges.end()) continue;
    if (!state.from_leader) {
      return Error{ErrorCode::kUnavailable,
                   Shown(state.where) + " has no leader; see `jangada status`"};
    }
    if (!state.compaction || state.compaction->clean_point <= range->second.end) continue;
    more[state.where] = {.start = range->second.end, .end = state.compaction->clean_point};
    range->second.end = state.compaction->clean_point;
  }
  return more;
}

Status PrintValues(const Context& context, const std::string& topic, const RecordFormat& format,
                   const LatestValues& values) {
  std::string out;
  for (const LatestValues::Latest* latest : values.Sorted()) {
    if (context.output.json) {
      out += json::Record({topic, latest->partition}, latest->record);
    } else {
      format.Append(&out, {topic, latest->partition}, latest->record);
    }
    if (out.size() >= kPrintBytes) TRY(context.output.PrintRaw(std::exchange(out, {})));
  }
  return context.output.PrintRaw(out);
}

/// REQUIRES: the options name one topic.
Status PrintTopic(const Context& context, const ConsumeOptions& options, ReadRanges all,
                  bool from_beginning, const RecordFormat& format, size_t max_bytes) {
  const std::string& topic = options.topics.front();
  for (std::vector<KeyShare> shares(1); !shares.empty();) {
    LatestValues values(shares.back(), max_bytes);
    shares.pop_back();
    const auto take = [&values](const TopicPartition& where, const Record& record) {
      values.Add(where.partition, record);
    };
    for (ReadRanges unread = all; !unread.empty();) {
      TRY(ReadRecords(context, options, unread, from_beginning, StopSignal(), take));
      if (!options.until.empty()) break;
      TRY_ASSIGN(unread, ExtendToCleanPoints(context, topic, all));
    }
    TRY(PrintValues(context, topic, format, values));
    shares.insert(shares.end(), values.left_out().begin(), values.left_out().end());
  }
  return {};
}

}  // namespace

Status PrintLatest(const Context& context, const ConsumeOptions& options, const ReadRanges& ranges,
                   bool from_beginning) {
  const std::optional<int64_t> max_bytes = ParseBytes(options.max_memory);
  if (!max_bytes || *max_bytes < kLeastMemoryBytes) {
    return Error{ErrorCode::kInvalidArgument, "--max-memory is '" + options.max_memory +
                                                  "'; give a size of 64KiB or more, such as 2GiB"};
  }
  TRY_ASSIGN(const RecordFormat format,
             RecordFormat::Parse(options.format.empty() ? "%k\\t%v\\n" : options.format));
  for (const std::string& topic : options.topics) {
    ConsumeOptions of_topic = options;
    of_topic.topics = {topic};
    ReadRanges own = ranges;
    std::erase_if(own, [&topic](const auto& entry) { return entry.first.topic != topic; });
    TRY(PrintTopic(context, of_topic, std::move(own), from_beginning, format,
                   static_cast<size_t>(*max_bytes)));
  }
  return {};
}

}  // namespace jangada::client
