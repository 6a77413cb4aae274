// jangada queue dead: lists a queue's dead records.
#include <algorithm>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/cut_text.h"
#include "base/text.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/commands/queue_orders.h"
#include "client/cli/context.h"
#include "client/cli/output/json.h"
#include "client/cli/output/json_values.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr size_t kShownDeadBytes = 100;
/// A search holds so many whole records at a time.
constexpr size_t kSearchedAtOnce = 200;

struct QueueDeadOptions : QueueOrderOptions {
  int64_t from = 0;
  int64_t count = 100;
  std::vector<std::string> keys;  // none: all records
};

std::string DeadTable(const std::vector<DeadJob>& jobs, bool color) {
  Table table({"TOPIC", "PARTITION", "OFFSET", "KEY", "VALUE", "REASON"});
  for (const DeadJob& job : jobs) {
    const Table::Cell value =
        job.unreadable.empty()
            ? Table::Cell(CutText(job.record.value.value_or(""), kShownDeadBytes))
            : Table::Cell("(" + Sentence(job.unreadable) + ")", Tone::kWarning);
    table.Add({job.where.topic, job.where.partition, job.record.offset,
               CutText(job.record.key.value_or(""), kShownDeadBytes), value, job.reason});
  }
  return table.ToString(color);
}

std::string DeadJson(const std::string& queue, const std::vector<DeadJob>& jobs, bool has_more) {
  json::Json records = json::Json::array();
  for (const DeadJob& job : jobs) {
    json::Json record = json::Json::parse(json::Record(job.where, job.record));
    record["reason"] = json::TextOrNull(job.reason);
    record["unreadable"] = json::TextOrNull(job.unreadable);
    records.push_back(std::move(record));
  }
  return json::Document({{"queue", queue}, {"records", records}, {"has_more", has_more}});
}

/// A record that cannot be read may have the key.
bool IsWanted(const QueueDeadOptions& options, const DeadJob& job) {
  return options.keys.empty() || !job.unreadable.empty() ||
         std::ranges::count(options.keys, job.record.key) > 0;
}

/// Adds those of one partition, until `jobs` has `most`.
Status AddDead(const Context& context, const QueueDeadOptions& options, const TopicPartition& where,
               size_t most, std::vector<DeadJob>& jobs) {
  const QueueCalls calls{context.client, context.timeout_ms};
  Progress progress(context.output);
  for (int64_t from = options.from; jobs.size() < most;) {
    const size_t asked = options.keys.empty() ? most - jobs.size() : kSearchedAtOnce;
    TRY_ASSIGN(std::vector<DeadJob> some, calls.ListDead(options.queue, where, from, asked));
    for (DeadJob& job : some) {
      from = job.record.offset + 1;
      if (jobs.size() < most && IsWanted(options, job)) jobs.push_back(std::move(job));
    }
    if (some.size() < asked) break;
    if (progress.Due()) progress.Show("searching " + Shown(where) + " at offset " + Grouped(from));
  }
  return {};
}

Status ListDead(const Context& context, const QueueDeadOptions& options) {
  const QueueCalls calls{context.client, context.timeout_ms};
  TRY_ASSIGN(const v1::DescribeQueueResponse queue, calls.Describe(options.queue));
  TRY_ASSIGN(const std::vector<std::string> topics, TopicsOfOrder(options, queue));
  if (!options.partitions.empty()) TRY(PartitionsOf(context, topics.front(), options.partitions));
  const auto is_named = [&](const auto& one) {
    return std::ranges::count(topics, one.topic()) > 0 &&
           (options.partitions.empty() ||
            std::ranges::count(options.partitions, one.partition()) > 0);
  };
  const auto most = static_cast<size_t>(options.count);
  std::vector<DeadJob> jobs;  // one more than is shown tells that there are more
  for (const v1::QueueBacklog& one : queue.partitions()) {
    if (one.dead() == 0 || !is_named(one)) continue;
    TRY(AddDead(context, options, {one.topic(), one.partition()}, most + 1, jobs));
  }
  const bool has_more = jobs.size() > most;
  if (has_more) jobs.pop_back();
  TRY(context.output.Print(context.output.json ? DeadJson(options.queue, jobs, has_more)
                                               : DeadTable(jobs, context.output.color)));
  if (has_more && !context.output.json)
    std::cerr << "jangada: there are more; raise --count, or give --partition and --from\n";
  for (const v1::QueueBacklog& one : queue.partitions()) {
    if (one.dying() == 0 || !is_named(one)) continue;
    std::cerr << "jangada: warning: the list lacks " << Counted(one.dying(), "record") << " of "
              << Shown({one.topic(), one.partition()})
              << " with an unwritten dead letter; `jangada queue describe` says why\n";
  }
  const auto silent = std::ranges::find_if(queue.silent_partitions(), is_named);
  if (silent == queue.silent_partitions().end()) return {};
  return Error{ErrorCode::kUnavailable, Shown({silent->topic(), silent->partition()}) +
                                            " does not answer, so the list may lack records"};
}

}  // namespace

Command QueueDeadRow() {
  const auto options = std::make_shared<QueueDeadOptions>();
  return {.name = "dead",
          .about = "List a queue's dead records, and why they died",
          .more =
              "It needs no topic for dead letters. REASON is what the worker gave when it rejected "
              "the record, or retried its last delivery. The table shortens long keys and values; "
              "the JSON has "
              "them whole.",
          .arguments = {QueueArgument(&options->queue), OrderTopicsArgument(&options->topics)},
          .options = {PartitionOption(&options->partitions),
                      {.names = "-k,--key",
                       .value = "K",
                       .target = &options->keys,
                       .help = "Only the records with this key, and those that cannot be read; may "
                               "be repeated"},
                      {.names = "--from",
                       .value = "OFFSET",
                       .target = &options->from,
                       .help = "Only from this offset on",
                       .at_least = 0},
                      {.names = "-n,--count",
                       .value = "N",
                       .target = &options->count,
                       .help = "At most so many",
                       .at_least = 1}},
          .examples = {{"The first hundred", "jangada queue dead mailers"}},
          .json = R"({"queue": "string", "has_more": "boolean",
 "records": [{"topic": "string", "partition": "integer", "offset": "integer",
              "timestamp_ms": "integer", "key?": "string|null", "key_base64?": "string",
              "value?": "string|null", "value_base64?": "string",
              "headers": [{"name": "string", "name_base64?": "string",
                           "value?": "string|null", "value_base64?": "string"}],
              "reason": "string|null", "unreadable": "string|null"}]})",
          .also = {"dlq", "dead-letters", "failed"},
          .run = [options](const Context& context) { return ListDead(context, *options); }};
}

}  // namespace jangada::client
