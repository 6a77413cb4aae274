#include "client/cli/commands/produce_at_offset.h"

#include <string>
#include <utility>

#include "base/invalid.h"
#include "client/cli/output/json_values.h"
#include "client/cli/parser/values.h"
#include "jangada/conditional_writer.h"

namespace jangada::client {
namespace {

Result<std::vector<Record>> ReadOneBatch(const ProduceInput& input, size_t max_bytes) {
  std::vector<Record> records;
  for (size_t bytes = 0; bytes <= max_bytes;) {
    TRY_ASSIGN(std::optional<PlacedRecord> next, input.records.Next());
    if (input.stop.requested()) return Error{ErrorCode::kInternal, "stopped; nothing was appended"};
    if (!next) return records;
    bytes += 1 + next->record.key.value_or("").size() + next->record.value.value_or("").size();
    records.push_back(std::move(next->record));
  }
  return Error{ErrorCode::kRecordTooLarge,
               "with --at-offset all records form one batch, and these exceed the "
               "topic's max.message.bytes; nothing was appended"};
}

}  // namespace

Option AtOffsetOption(ProduceOptions* options) {
  return {.names = "--at-offset",
          .value = "N",
          .target = &options->at_offset,
          .help =
              "Append all records as one batch, and only if the partition ends at N; else exit "
              "with 5 and say where it ends",
          .at_least = 0,
          .default_text = "wherever it ends"};
}

Status CheckAtOffsetOptions(const ProduceOptions& options) {
  if (options.at_offset < 0) return {};
  if (options.transaction || options.rate > 0 || options.print_offsets || options.repartition ||
      options.compression != "none") {
    return Invalid(
        "--at-offset excludes --transaction, --rate, --print-offsets, --repartition and "
        "--compression; leave them out");
  }
  return {};
}

Status ProduceAtOffset(const Context& context, const ProduceOptions& options,
                       const TopicView& topic, const ProduceInput& input) {
  if (options.partition < 0 && topic.partitions.size() > 1) {
    return Invalid("--at-offset needs --partition, since " + topic.name + " has several");
  }
  const TopicPartition where{topic.name, std::max(options.partition, 0)};
  TRY_ASSIGN(const std::vector<Record> records, ReadOneBatch(input, MaxBatchBytes(topic)));
  ConditionalWriter writer(context.client, where);
  TRY_ASSIGN(const AppendOutcome outcome,
             writer.AppendAt(options.at_offset, records, context.timeout_ms));
  if (outcome.appended) input.records.PrintWarnings();
  const std::string end = std::to_string(outcome.end_offset);
  if (outcome.appended || context.output.json) {
    TRY(Answer(context,
               json::Document({{"topic", where.topic},
                               {"partition", where.partition},
                               {"appended", outcome.appended},
                               {"end_offset", outcome.end_offset}}),
               "appended " + Counted(std::ssize(records), "record") + "; " + Shown(where) +
                   " now ends at " + end));
  }
  if (outcome.appended) return {};
  return Error{ErrorCode::kFailedPrecondition, "nothing was appended: " + Shown(where) +
                                                   " ends at " + end + ", not at " +
                                                   std::to_string(options.at_offset)};
}

}  // namespace jangada::client
