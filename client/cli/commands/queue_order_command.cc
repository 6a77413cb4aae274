// jangada queue reset | redrive: orders for a queue's partitions, one topic after the other. A
// topic or partition that fails stops no other; what was done is printed before the error.
#include <algorithm>
#include <iostream>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "base/printable.h"
#include "client/admin/queues.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/context.h"
#include "client/cli/output/json_values.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/suggest.h"
#include "client/cli/parser/values.h"
#include "client/rpc/calls.h"

namespace jangada::client {
namespace {

struct QueueOrderOptions {
  std::string queue;
  std::vector<std::string> topics;  // none: all
  std::vector<int32_t> partitions;  // none: all
  std::string to;
  bool dry_run = false;
};

Result<std::vector<std::string>> TopicsOfOrder(const QueueOrderOptions& options,
                                               const v1::DescribeQueueResponse& queue) {
  const std::set<std::string> all = TopicsReadBy(queue);
  const std::set<std::string> named(options.topics.begin(), options.topics.end());
  const std::vector<std::string> read(all.begin(), all.end());
  for (const std::string& topic : named) {
    if (all.contains(topic)) continue;
    return Error{ErrorCode::kNotFound,
                 "the queue reads no topic '" + topic + "'" +
                     DidYouMean(topic, read, "; `jangada queue describe` shows what it reads")};
  }
  if (read.empty()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the queue reads no topic; add one with `jangada queue create`"};
  }
  const auto topics = named.empty() ? read : std::vector(named.begin(), named.end());
  if (topics.size() == 1 || options.partitions.empty()) return topics;
  return Invalid("--partition needs one topic; name it after the queue");
}

struct QueueOutcomes {
  std::vector<v1::QueueOutcome> done;
  Status failure;  // the first
};

/// `call(request)` returns a response with `partitions`.
template <class Request>
QueueOutcomes OrderInTopics(Request request, const QueueOrderOptions& options,
                            const std::vector<std::string>& topics, const auto& call) {
  QueueOutcomes outcomes;
  std::vector<Error> errors;
  request.set_queue(options.queue);
  for (const int32_t one : options.partitions) request.mutable_places()->add_partitions(one);
  for (const std::string& topic : topics) {
    request.mutable_places()->set_topic(topic);
    const auto response = call(request);
    if (!response.ok()) {
      const Error& error = response.error();
      errors.push_back(topics.size() == 1
                           ? error
                           : Error{error.code, "topic " + topic + ": " + Sentence(error.message)});
      continue;
    }
    for (const v1::QueueOutcome& one : response->partitions()) {
      if (!one.has_error()) {
        outcomes.done.push_back(one);
        continue;
      }
      const Error error = FailureOf(one.error()).error;
      errors.push_back(
          {error.code, Shown({topic, one.partition()}) + ": " + Sentence(error.message)});
    }
  }
  if (errors.size() > 1)
    errors[0].message += " (and " + std::to_string(errors.size() - 1) + " more)";
  if (!errors.empty()) outcomes.failure = errors[0];
  return outcomes;
}

Option OrderTopicsArgument(std::vector<std::string>* topics) {
  return {.names = "TOPIC",
          .target = topics,
          .help = "Only in these topics; none: in all that the queue reads",
          .comma_separated = true,
          .completion = Completion::kTopics,
          .refuses_empty = true};
}

// ---- reset ----

std::string ResetReport(const Context& context, const QueueOrderOptions& options,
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

Status ResetQueue(const Context& context, const QueueOrderOptions& options) {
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
    TRY(Confirm(context, "let " + Printable(options.queue) + " begin again at " + options.to +
                             " in " + Counted(std::ssize(outcomes.done), "partition") + " of " +
                             Joined(topics, ", ") +
                             "? Earlier records count as finished, and all later ones come again"));
    request.set_validate_only(false);
    outcomes = OrderInTopics(request, options, topics, reset);
  }
  if (!outcomes.done.empty()) {
    TRY(context.output.Print(ResetReport(context, options, before, outcomes)));
  }
  return outcomes.failure;
}

// ---- redrive ----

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
                          {"gone", one.gone()},
                          {"gone_offsets", gone}});
  }
  return json::Document({{"queue", queue}, {"partitions", partitions}});
}

Status PrintRedriven(const Context& context, const QueueOutcomes& outcomes) {
  Table table({"TOPIC", "PARTITION", "REDRIVEN", "STILL-DEAD", "GONE", "GONE-OFFSETS"});
  int64_t still_dead = 0;
  int64_t gone = 0;
  for (const v1::QueueOutcome& one : outcomes.done) {
    table.Add({one.topic(), one.partition(), one.redriven(), one.still_dead(), one.gone(),
               GoneOffsets(one)});
    still_dead += one.still_dead();
    gone += one.gone();
  }
  TRY(context.output.Print(table.ToString(context.output.color)));
  if (still_dead > 0) {
    std::cerr << "jangada: warning: the queue had no room for " << Counted(still_dead, "record")
              << "; redrive again once the workers have caught up\n";
  }
  if (gone > 0) {
    std::cerr << "jangada: warning: " << Counted(gone, "dead record")
              << " cannot come again: deleted from the topic, or forgotten by the queue\n";
  }
  return {};
}

Status RedriveQueue(const Context& context, const QueueOrderOptions& options) {
  const QueueCalls calls{context.client, context.timeout_ms};
  TRY_ASSIGN(const v1::DescribeQueueResponse before, calls.Describe(options.queue));
  TRY_ASSIGN(const std::vector<std::string> topics, TopicsOfOrder(options, before));
  const QueueOutcomes outcomes =
      OrderInTopics(v1::RedriveQueueRequest(), options, topics,
                    [&calls](const v1::RedriveQueueRequest& one) { return calls.Redrive(one); });
  if (outcomes.done.empty()) return outcomes.failure;
  TRY(context.output.json ? context.output.Print(RedriveJson(options.queue, outcomes))
                          : PrintRedriven(context, outcomes));
  return outcomes.failure;
}

}  // namespace

Command QueueResetRow() {
  const auto options = std::make_shared<QueueOrderOptions>();
  return {
      .name = "reset",
      .about = "Let a queue without workers begin again at another place",
      .more =
          "All records from there on are delivered again, and all before it are finished. "
          "PREVIOUS: the first offset that was not finished. A time without a record at or "
          "after it means the end; an offset outside the log is moved into it.",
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

Command QueueRedriveRow() {
  const auto options = std::make_shared<QueueOrderOptions>();
  return {
      .name = "redrive",
      .about = "Deliver a queue's dead records again",
      .more =
          "They come under their own offsets, and only to this queue. It needs no topic for "
          "dead letters, and workers may run. STILL-DEAD: the queue had no room for them. GONE: "
          "dead records that were deleted from the topic, or forgotten, since the last redrive; "
          "GONE-OFFSETS names the last of them.",
      .arguments = {QueueArgument(&options->queue), OrderTopicsArgument(&options->topics)},
      .options = {PartitionOption(&options->partitions)},
      .examples = {{"After the workers' fault is mended", "jangada queue redrive mailers"}},
      .json = R"({"queue": "string",
 "partitions": [{"topic": "string", "partition": "integer", "redriven": "integer",
                 "still_dead": "integer", "gone": "integer",
                 "gone_offsets": [{"first": "integer", "last": "integer"}]}]})",
      .also = {"retry", "requeue", "replay"},
      .run = [options](const Context& context) { return RedriveQueue(context, *options); }};
}

}  // namespace jangada::client
