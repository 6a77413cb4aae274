// jangada queue redrive | discard: what becomes of dead records.
#include <algorithm>
#include <charconv>
#include <iostream>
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

struct DeadOrderOptions : QueueOrderOptions {
  std::vector<std::string> offsets;  // none: all
  bool all = false;
};

/// "3-5,9"
std::string GoneOffsets(const v1::QueueOutcome& outcome) {
  std::vector<std::string> ranges;
  int64_t named = 0;
  for (const v1::QueueOutcome::Range& range : outcome.gone_offsets()) {
    ranges.push_back(std::to_string(range.first()) +
                     (range.last() > range.first() ? "-" + std::to_string(range.last()) : ""));
    named += range.last() - range.first() + 1;
  }
  if (named < outcome.gone()) ranges.insert(ranges.begin(), "...");
  return Joined(ranges, ",");
}

std::string RedriveJson(const std::string& queue, const QueueOutcomes& outcomes) {
  json::Json partitions = json::Json::array();
  for (const v1::QueueOutcome& one : outcomes.done) {
    json::Json gone = json::Json::array();
    for (const v1::QueueOutcome::Range& range : one.gone_offsets()) {
      gone.push_back({{"first", range.first()}, {"last", range.last()}});
    }
    partitions.push_back({{"topic", one.topic()},
                          {"partition", one.partition()},
                          {"redriven", one.redriven()},
                          {"still_dead", one.still_dead()},
                          {"stop_cause", json::TextOrNull(one.stop_cause())},
                          {"gone", one.gone()},
                          {"gone_offsets", gone}});
  }
  return json::Document({{"queue", queue}, {"partitions", partitions}});
}

void WarnOfStillDead(const QueueOutcomes& outcomes) {
  for (const v1::QueueOutcome& one : outcomes.done) {
    if (one.still_dead() == 0) continue;
    std::cerr << "jangada: warning: " << Counted(one.still_dead(), "record") << " of "
              << Shown({one.topic(), one.partition()}) << (one.still_dead() == 1 ? " is" : " are")
              << " still dead: "
              << (one.stop_cause().empty() ? "redrive again later" : Printable(one.stop_cause()))
              << "\n";
  }
}

Status PrintRedriven(const Context& context, const QueueOutcomes& outcomes) {
  Table table({"TOPIC", "PARTITION", "REDRIVEN", "STILL-DEAD", "GONE", "GONE-OFFSETS"});
  int64_t gone = 0;
  for (const v1::QueueOutcome& one : outcomes.done) {
    table.Add({one.topic(), one.partition(), one.redriven(), one.still_dead(), one.gone(),
               GoneOffsets(one)});
    gone += one.gone();
  }
  TRY(context.output.Print(table.ToString(context.output.color)));
  WarnOfStillDead(outcomes);
  if (gone > 0) {
    std::cerr << "jangada: warning: " << Counted(gone, "dead record")
              << " cannot come again: deleted from the topic, or forgotten by the queue\n";
  }
  return {};
}

/// "7" or "3-5".
Status AddOffsets(const std::string& text, v1::ResolveDeadRecordsRequest* request) {
  const char* const end = text.data() + text.size();
  int64_t first = 0;
  std::from_chars_result read = std::from_chars(text.data(), end, first);
  int64_t last = first;
  if (read.ec == std::errc() && read.ptr != end && *read.ptr == '-')
    read = std::from_chars(read.ptr + 1, end, last);
  if (read.ec != std::errc() || read.ptr != end || first < 0 || last < first) {
    return Invalid("--offsets takes offsets and ranges such as 7,10-12, not '" + text + "'");
  }
  v1::QueueOutcome::Range* range = request->add_offsets();
  range->set_first(first);
  range->set_last(last);
  return {};
}

/// An offset means another record in each partition.
Status CheckNamesOnePartition(const DeadOrderOptions& options,
                              const std::vector<std::string>& topics,
                              const v1::DescribeQueueResponse& queue) {
  const auto is_of_topic = [&topics](const auto& one) { return one.topic() == topics.front(); };
  const int64_t of_topic = std::ranges::count_if(queue.partitions(), is_of_topic) +
                           std::ranges::count_if(queue.silent_partitions(), is_of_topic);
  const int64_t named = options.partitions.empty() ? of_topic : std::ssize(options.partitions);
  if (topics.size() == 1 && named == 1) return {};
  return Invalid(
      "--offsets needs one partition; name its topic after the queue, and give --partition");
}

Result<QueueOutcomes> ResolveDead(const Context& context, const DeadOrderOptions& options,
                                  bool discards) {
  v1::ResolveDeadRecordsRequest request;
  request.set_action(discards ? v1::ResolveDeadRecordsRequest::DISCARD
                              : v1::ResolveDeadRecordsRequest::REDRIVE);
  for (const std::string& text : options.offsets) TRY(AddOffsets(text, &request));
  const QueueCalls calls{context.client, context.timeout_ms};
  TRY_ASSIGN(const v1::DescribeQueueResponse before, calls.Describe(options.queue));
  TRY_ASSIGN(const std::vector<std::string> topics, TopicsOfOrder(options, before));
  if (!options.offsets.empty()) {
    TRY(CheckNamesOnePartition(options, topics, before));
  } else if (discards) {
    request.add_offsets()->set_last(INT64_MAX);
  } else {
    return OrderInTopics(v1::RedriveQueueRequest(), options, topics,
                         [&calls](const auto& one) { return calls.Redrive(one); });
  }
  if (discards) {
    const std::string which =
        options.all ? "all dead records" : "the dead records at " + Joined(options.offsets, ",");
    const auto has_dead_records = [&before] {
      return !before.silent_partitions().empty() ||
             std::ranges::any_of(before.partitions(),
                                 [](const auto& one) { return one.dead() > 0; });
    };
    TRY(ConfirmLoss(context,
                    "discard " + which + " of " + Printable(options.queue) + " in " +
                        Joined(topics, ", ") + "? They cannot be redriven afterwards",
                    has_dead_records));
  }
  return OrderInTopics(request, options, topics,
                       [&calls](const auto& one) { return calls.Resolve(one); });
}

Status RedriveQueue(const Context& context, const DeadOrderOptions& options) {
  TRY_ASSIGN(const QueueOutcomes outcomes, ResolveDead(context, options, /*discards=*/false));
  if (outcomes.done.empty()) return outcomes.failure;
  TRY(context.output.json ? context.output.Print(RedriveJson(options.queue, outcomes))
                          : PrintRedriven(context, outcomes));
  return outcomes.failure;
}

Status DiscardDead(const Context& context, const DeadOrderOptions& options) {
  if (options.all != options.offsets.empty()) return Invalid("give either --offsets or --all");
  TRY_ASSIGN(const QueueOutcomes outcomes, ResolveDead(context, options, /*discards=*/true));
  if (outcomes.done.empty()) return outcomes.failure;
  Table table({"TOPIC", "PARTITION", "DISCARDED", "STILL-DEAD"});
  json::Json partitions = json::Json::array();
  for (const v1::QueueOutcome& one : outcomes.done) {
    table.Add({one.topic(), one.partition(), one.discarded(), one.still_dead()});
    partitions.push_back({{"topic", one.topic()},
                          {"partition", one.partition()},
                          {"discarded", one.discarded()},
                          {"still_dead", one.still_dead()}});
  }
  TRY(context.output.Print(
      context.output.json ? json::Document({{"queue", options.queue}, {"partitions", partitions}})
                          : table.ToString(context.output.color)));
  WarnOfStillDead(outcomes);
  return outcomes.failure;
}

Option DeadOffsetsOption(std::vector<std::string>* offsets) {
  return {.names = "--offsets",
          .value = "LIST",
          .target = offsets,
          .help = "Only the dead records at these offsets of one partition: 7,10-12",
          .comma_separated = true,
          .refuses_empty = true};
}

}  // namespace

Command QueueRedriveRow() {
  const auto options = std::make_shared<DeadOrderOptions>();
  return {
      .name = "redrive",
      .about = "Deliver a queue's dead records again",
      .more =
          "They come under their own offsets, and only to this queue. It needs no topic for "
          "dead letters, and workers may run. STILL-DEAD: it stopped before them, and says why. "
          "GONE: dead records that were deleted from the topic, or forgotten, since the last "
          "redrive; "
          "GONE-OFFSETS names the last of them.",
      .arguments = {QueueArgument(&options->queue), OrderTopicsArgument(&options->topics)},
      .options = {PartitionOption(&options->partitions), DeadOffsetsOption(&options->offsets)},
      .examples = {{"After the workers' bug is fixed", "jangada queue redrive mailers"},
                   {"One job", "jangada queue redrive mailers mails -p 0 --offsets 7"}},
      .json = R"({"queue": "string",
 "partitions": [{"topic": "string", "partition": "integer", "redriven": "integer",
                 "still_dead": "integer", "stop_cause": "string|null", "gone": "integer",
                 "gone_offsets": [{"first": "integer", "last": "integer"}]}]})",
      .also = {"retry", "requeue", "replay"},
      .run = [options](const Context& context) { return RedriveQueue(context, *options); }};
}

Command QueueDiscardRow() {
  const auto options = std::make_shared<DeadOrderOptions>();
  return {.name = "discard",
          .about = "Give up dead records of a queue, so that no redrive brings them back",
          .more =
              "The topic keeps the records, and their dead letters stay. `jangada queue dead` "
              "shows their offsets.",
          .arguments = {QueueArgument(&options->queue), OrderTopicsArgument(&options->topics)},
          .options = {PartitionOption(&options->partitions),
                      DeadOffsetsOption(&options->offsets),
                      {.names = "--all", .target = &options->all, .help = "All dead records"}},
          .examples = {{"Two jobs that can never succeed",
                        "jangada queue discard mailers mails -p 0 --offsets 7,12"}},
          .json = R"({"queue": "string",
 "partitions": [{"topic": "string", "partition": "integer", "discarded": "integer",
                 "still_dead": "integer"}]})",
          .also = {"forget"},
          .run = [options](const Context& context) { return DiscardDead(context, *options); }};
}

}  // namespace jangada::client
