// jangada queue reset.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/invalid.h"
#include "base/printable.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/commands/queue_orders.h"
#include "client/cli/context.h"
#include "client/cli/output/json_values.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

struct QueueResetOptions : QueueOrderOptions {
  std::string to;
  bool dry_run = false;
};

std::string ResetReport(const Context& context, const QueueResetOptions& options,
                        const v1::DescribeQueueResponse& before, const QueueOutcomes& outcomes) {
  std::map<TopicPartition, int64_t> starts;
  for (const v1::QueueBacklog& one : before.partitions()) {
    starts[{one.topic(), one.partition()}] = one.start_offset();
  }
  Table table({"TOPIC", "PARTITION", "OFFSET", "PREVIOUS", "CHANGE"});
  json::Json partitions = json::Json::array();
  for (const v1::QueueOutcome& one : outcomes.done) {
    const auto found = starts.find({one.topic(), one.partition()});
    const int64_t previous = found == starts.end() ? -1 : found->second;
    const int64_t change = one.start_offset() - previous;
    table.Add({one.topic(), one.partition(), one.start_offset(),
               previous < 0 ? "" : std::to_string(previous),
               previous < 0 ? "" : (change > 0 ? "+" : "") + std::to_string(change)});
    partitions.push_back({{"topic", one.topic()},
                          {"partition", one.partition()},
                          {"offset", one.start_offset()},
                          {"previous_offset", json::OrNull(previous)}});
  }
  if (!context.output.json) return table.ToString(context.output.color);
  return json::Document(
      {{"queue", options.queue}, {"changed", !options.dry_run}, {"partitions", partitions}});
}

/// Whether unfinished or dead records may lie before a new start.
bool PassesRecords(const v1::DescribeQueueResponse& before, const QueueOutcomes& outcomes) {
  std::map<TopicPartition, int64_t> starts;
  for (const v1::QueueOutcome& one : outcomes.done) {
    starts[{one.topic(), one.partition()}] = one.start_offset();
  }
  return !before.silent_partitions().empty() ||
         std::ranges::any_of(before.partitions(), [&starts](const v1::QueueBacklog& one) {
           const auto start = starts.find({one.topic(), one.partition()});
           return start != starts.end() && (start->second > one.start_offset() || one.dead() > 0);
         });
}

Status ResetQueue(const Context& context, const QueueResetOptions& options) {
  const QueueCalls calls{context.client, context.timeout_ms};
  const auto reset = [&calls](const v1::ResetQueueRequest& one) { return calls.Reset(one); };
  v1::ResetQueueRequest request;
  TRY_ASSIGN(*request.mutable_start(), ParseQueueStart(options.to));
  TRY_ASSIGN(const v1::DescribeQueueResponse before, calls.Describe(options.queue));
  TRY_ASSIGN(const std::vector<std::string> topics, TopicsOfOrder(options, before));
  if (request.start().has_offset() && topics.size() > 1) {
    return Invalid("an offset belongs to one topic; name it after the queue");
  }
  request.set_validate_only(true);
  QueueOutcomes outcomes = OrderInTopics(request, options, topics, reset);
  if (!options.dry_run) {
    TRY(outcomes.failure);
    TRY(ConfirmLoss(
        context,
        "let " + Printable(options.queue) + " begin again at " + options.to + " in " +
            Counted(std::ssize(outcomes.done), "partition") + " of " + Joined(topics, ", ") +
            "? Earlier records count as finished, and all later ones come again",
        [&] { return !request.start().beginning() && PassesRecords(before, outcomes); }));
    request.set_validate_only(false);
    outcomes = OrderInTopics(request, options, topics, reset);
  }
  if (!outcomes.done.empty()) {
    TRY(context.output.Print(ResetReport(context, options, before, outcomes)));
  }
  return outcomes.failure;
}

}  // namespace

Command QueueResetRow() {
  const auto options = std::make_shared<QueueResetOptions>();
  return {
      .name = "reset",
      .about = "Let a queue without workers begin again at another place",
      .more =
          "All records from there on are delivered again, and all before it are finished. "
          "PREVIOUS: the first offset that was not finished. A time without a record at or "
          "after it means the end; an offset outside the log is moved into it. Without a terminal, "
          "it needs --yes to skip unfinished or dead records.",
      .arguments = {QueueArgument(&options->queue), OrderTopicsArgument(&options->topics)},
      .options = {{.names = "--to",
                   .value = "WHERE",
                   .target = &options->to,
                   .help =
                       "beginning, end, an offset, @milliseconds since 1970, an age such as 5m, "
                       "or a time such as 2026-11-22 (local) or 2026-11-22T04:00:00Z",
                   .required = true},
                  PartitionOption(&options->partitions),
                  {.names = "--dry-run",
                   .target = &options->dry_run,
                   .help = "Show the new offsets beside the previous ones, and change nothing"}},
      .examples = {{"Drop all that waits", "jangada queue reset mailers --to end"},
                   {"Preview doing the last hour of one topic again",
                    "jangada queue reset mailers mails --to 1h --dry-run"}},
      .json = R"({"queue": "string", "changed": "boolean",
 "partitions": [{"topic": "string", "partition": "integer", "offset": "integer",
                 "previous_offset": "integer|null"}]})",
      .also = {"reset-offsets", "seek", "rewind", "purge"},
      .run = [options](const Context& context) { return ResetQueue(context, *options); }};
}

}  // namespace jangada::client
