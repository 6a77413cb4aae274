// jangada queue create | alter | list | describe | delete
#include "client/cli/commands/queue_command.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "client/admin/queues.h"
#include "client/cli/commands/queue_work_command.h"
#include "client/cli/commands/topic_alter_command.h"
#include "client/cli/context.h"
#include "client/cli/input/start_position.h"
#include "client/cli/output/json_values.h"
#include "client/cli/output/queue_report.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr const char* kDeadLettersKey = "errors.deadletterqueue.topic.name";
constexpr const char* kCopyRecordKey = "errors.deadletterqueue.copy.record.enable";

constexpr const char* kBacklogHelp =
    "WAITING: records that a worker can get now; new ones count also if they turn out to be "
    "delayed "
    "or aborted. IN-FLIGHT: held by workers. DELAYED: not due yet. DEAD: rejected, or failed too "
    "often. OLDEST-SECONDS: the age of the oldest that waits or is in flight, since the end of its "
    "delay if it had one. Shown only if there "
    "are any: DYING, whose dead letters are not written yet; LOST, deleted from the topic before "
    "they were finished; HINDRANCE: full (too many are unfinished), dead-letters (they cannot be "
    "written), damaged, or bucket (records cannot be read from it). If a partition does not "
    "answer, it prints the rest and exits with 4.";

// ---- create and alter ----

struct QueueChangeOptions {
  std::string queue;
  std::vector<std::string> topics;
  std::string from;
  std::string dead_letters;
  std::vector<std::string> set;
  std::vector<std::string> reset;
};

Result<QueueSettingChanges> ParseQueueSettings(const QueueChangeOptions& options) {
  QueueSettingChanges changes{.set = {}, .reset = options.reset};
  TRY_ASSIGN(changes.set, ParseTopicSettings(options.set));
  if (!options.dead_letters.empty() &&
      !changes.set.emplace(kDeadLettersKey, options.dead_letters).second) {
    return Invalid(std::string("--dead-letters sets ") + kDeadLettersKey + "; give one of them");
  }
  for (const std::string& key : changes.reset) {
    if (changes.set.contains(key)) return Invalid(key + " is both set and reset; give one of them");
  }
  for (const auto* words : {&options.set, &options.reset}) {
    if (!IsUtf8(Joined(*words, " ") + options.dead_letters))
      return Invalid("a setting must be UTF-8");
  }
  return changes;
}

Result<v1::CreateQueueRequest> CreationOf(const QueueChangeOptions& options) {
  if (std::ranges::count(options.topics, options.dead_letters) > 0 &&
      !options.dead_letters.empty()) {
    return Invalid("dead letters would circle in a topic that the queue reads; name another one");
  }
  v1::CreateQueueRequest request;
  request.set_queue(options.queue);
  for (const std::string& topic : std::set(options.topics.begin(), options.topics.end())) {
    request.add_topics(topic);
  }
  if (options.from.empty()) return request;
  TRY_ASSIGN(*request.mutable_start(), ParseQueueStart(options.from));
  if (!request.start().has_offset()) return request;
  return Invalid(
      "--from takes beginning, end or a time; for an offset, use `jangada queue reset` afterwards");
}

Status CreateQueue(const Context& context, const QueueChangeOptions& options) {
  const QueueCalls calls{context.client, context.timeout_ms};
  TRY_ASSIGN(QueueSettingChanges changes, ParseQueueSettings(options));
  TRY_ASSIGN(const v1::CreateQueueRequest request, CreationOf(options));
  // First, so that a mistyped topic leaves no settings behind.
  TRY(context.client.DescribeTopics(options.topics, context.timeout_ms));
  Result<v1::DescribeQueueResponse> before = calls.Describe(options.queue);
  if (!before.ok() && before.error().code == ErrorCode::kNotFound) {
    before = v1::DescribeQueueResponse();
  }
  if (!before.ok()) return before.error();
  if (!options.dead_letters.empty()) CopyDeadRecords(*before, changes);
  if (!changes.set.empty()) TRY(ChangeQueueSettings(calls, options.queue, changes));
  if (const Status created = calls.Create(request); !created.ok()) {
    if (changes.set.empty()) return created;
    return Error{created.error().code,
                 Sentence(created.error().message) + "; the queue's settings were changed"};
  }
  const std::set<std::string> read = TopicsReadBy(*before);
  std::vector<std::string> added;
  std::vector<std::string> kept;
  for (const std::string& topic : request.topics())
    (read.contains(topic) ? kept : added).push_back(topic);
  if (!kept.empty() && !options.from.empty()) {
    std::cerr << "jangada: warning: --from does not apply to " << Joined(kept, ", ")
              << ", which the queue reads already; use `jangada queue reset`\n";
  }
  const std::string queue = "queue " + Printable(options.queue);
  std::string sentence = "created " + queue + ", which reads " + Joined(added, ", ");
  if (!read.empty()) sentence = queue + " now also reads " + Joined(added, ", ");
  if (added.empty()) sentence = queue + " reads " + Joined(kept, ", ") + " already";
  const json::Json document = {
      {"queue", options.queue}, {"added_topics", added}, {"set", changes.set}};
  return Answer(context, json::Document(document), sentence);
}

Status AlterQueue(const Context& context, const QueueChangeOptions& options) {
  const QueueCalls calls{context.client, context.timeout_ms};
  TRY_ASSIGN(QueueSettingChanges changes, ParseQueueSettings(options));
  if (changes.set.empty() && changes.reset.empty()) {
    return Invalid("nothing to alter; give --set KEY=VALUE, --reset KEY or --dead-letters TOPIC");
  }
  // A node would keep the settings of a mistyped name for a queue to come.
  TRY_ASSIGN(const v1::DescribeQueueResponse before, calls.Describe(options.queue));
  if (!options.dead_letters.empty()) CopyDeadRecords(before, changes);
  TRY(ChangeQueueSettings(calls, options.queue, changes));
  const json::Json document = {
      {"queue", options.queue}, {"set", changes.set}, {"reset", changes.reset}};
  return Answer(context, json::Document(document), "altered queue " + Printable(options.queue));
}

Option DeadLettersOption(std::string* topic) {
  return {.names = "--dead-letters",
          .value = "TOPIC",
          .target = topic,
          .help = std::string("The dead-letter queue (DLQ): a topic that gets a letter for each "
                              "dead record, with the record "
                              "in it unless ") +
                  kCopyRecordKey + " is set to false",
          .completion = Completion::kTopics,
          .refuses_empty = true};
}

Option QueueSettingOption(std::vector<std::string>* pairs) {
  Option option = TopicSettingOption(pairs);
  option.help = "A setting of the queue; may be repeated. Times take units, such as 30s";
  return option;
}

Command QueueCreateRow() {
  const auto options = std::make_shared<QueueChangeOptions>();
  return {
      .name = "create",
      .about = "Create a queue before its first worker comes, or add topics to one",
      .more =
          "The settings are changed first. In a topic that it reads already, the queue stays "
          "where it is. Unless they are set, a new queue gets share.retry.backoff.ms=10s. "
          "The visibility timeout is share.record.lock.duration.ms.",
      .arguments = {QueueArgument(&options->queue),
                    {.names = "TOPIC",
                     .target = &options->topics,
                     .help = "The topics whose records it hands out",
                     .required = true,
                     .comma_separated = true,
                     .completion = Completion::kTopics}},
      .options = {{.names = "--from",
                   .value = "PLACE",
                   .target = &options->from,
                   .help =
                       "beginning, end, an age such as 5m, a time such as 2026-11-22 (local) or "
                       "2026-11-22T04:00:00Z, or @milliseconds since 1970",
                   .default_text = "share.auto.offset.reset if it is set, else beginning",
                   .refuses_empty = true},
                  DeadLettersOption(&options->dead_letters),
                  QueueSettingOption(&options->set)},
      .examples = {{"All records of a topic", "jangada queue create mailers mails"},
                   {"One job at a time for each key, in their order",
                    "jangada queue create billing payments --set share.key.order.enable=true"},
                   {"Only new records, with three attempts and dead letters",
                    "jangada queue create mailers mails --from end --dead-letters failed-mails "
                    "--set share.delivery.count.limit=3"}},
      .json = R"({"queue": "string", "added_topics": ["string"], "set": {"*": "string"}})",
      .also = {"add", "new", "make", "declare"},
      .run = [options](const Context& context) { return CreateQueue(context, *options); }};
}

Command QueueAlterRow() {
  const auto options = std::make_shared<QueueChangeOptions>();
  return {.name = "alter",
          .about = "Change a queue's settings",
          .more =
              "They change all together or not at all, also while workers run. `jangada queue "
              "describe QUEUE -o json` lists them all.",
          .arguments = {QueueArgument(&options->queue)},
          .options = {QueueSettingOption(&options->set),
                      {.names = "--reset",
                       .value = "KEY",
                       .target = &options->reset,
                       .help = "A setting that goes back to its default; may be repeated"},
                      DeadLettersOption(&options->dead_letters)},
          .examples = {{"Wait longer between attempts",
                        "jangada queue alter mailers --set share.retry.backoff.ms=1m"},
                       {"No more dead letters",
                        "jangada queue alter mailers --reset errors.deadletterqueue.topic.name"}},
          .json = R"({"queue": "string", "set": {"*": "string"}, "reset": ["string"]})",
          .also = {"config", "set", "configure", "update"},
          .run = [options](const Context& context) { return AlterQueue(context, *options); }};
}

// ---- list and describe ----

void WarnOfQueues(const Context& context, const std::vector<std::string>& warnings) {
  if (context.output.json) return;
  for (const std::string& warning : warnings) std::cerr << "jangada: warning: " << warning << "\n";
}

Status ListQueues(const Context& context) {
  TRY_ASSIGN(const auto list, (QueueCalls{context.client, context.timeout_ms}.List()));
  TRY(context.output.Print(context.output.json ? QueuesJson(list)
                                               : QueuesTable(list, context.output.color)));
  WarnOfQueues(context, QueueWarnings(list));
  std::vector<std::string> incomplete;
  for (const v1::ListQueuesResponse::Entry& queue : list.queues()) {
    if (queue.silent_partitions() == 0) continue;
    incomplete.push_back(Counted(queue.silent_partitions(), "partition") + " of " + queue.queue());
  }
  if (incomplete.empty()) return {};
  return Error{ErrorCode::kUnavailable, "the numbers lack " + Joined(incomplete, ", ") +
                                            ", for which no leader answered; see `jangada status`"};
}

Command QueueListRow() {
  return {.name = "list",
          .about = "All queues, of both APIs, and their backlog",
          .more = kBacklogHelp,
          .examples = {{"All queues", "jangada queue list"}},
          .json = QueuesShape(),
          .also = {"ls", "show"},
          .run = ListQueues};
}

Status DescribeQueue(const Context& context, const std::string& name) {
  TRY_ASSIGN(const auto queue, (QueueCalls{context.client, context.timeout_ms}.Describe(name)));
  TRY(context.output.Print(context.output.json ? QueueJson(name, queue)
                                               : QueueTables(queue, context.output.color)));
  WarnOfQueues(context, QueueWarnings(queue));
  std::map<std::string, std::vector<int32_t>> silent;
  for (const v1::PartitionId& one : queue.silent_partitions()) {
    silent[one.topic()].push_back(one.partition());
  }
  if (silent.empty()) return {};
  std::string names;
  for (const auto& [topic, numbers] : silent)
    names += " " + topic + "[" + JoinNumbers(numbers) + "]";
  return Error{ErrorCode::kUnavailable,
               "no leader answered for" + names + "; see `jangada status`"};
}

Command QueueDescribeRow() {
  const auto queue = std::make_shared<std::string>();
  return {
      .name = "describe",
      .about = "A queue's backlog in each partition, its workers, and the settings that are set",
      .more = std::string("START: the first offset that is not finished. ") + kBacklogHelp,
      .arguments = {QueueArgument(queue.get())},
      .examples = {{"How far it is behind", "jangada queue describe mailers"}},
      .json = QueueShape(),
      .also = {"lag", "status", "info", "workers"},
      .run = [queue](const Context& context) { return DescribeQueue(context, *queue); }};
}

// ---- delete ----

/// Dead records count, since they could still be redriven.
bool HasRecordsLeft(const Context& context, const std::string& queue) {
  const auto described = QueueCalls{context.client, context.timeout_ms}.Describe(queue);
  if (!described.ok()) return described.error().code != ErrorCode::kNotFound;
  if (!described->silent_partitions().empty()) return true;
  std::vector<OffsetQuery> ends;
  for (const v1::QueueBacklog& one : described->partitions()) {
    if (one.waiting() + one.in_flight() + one.delayed() + one.dying() + one.dead() > 0) return true;
    ends.push_back({.where = {one.topic(), one.partition()}, .at = OffsetQuery::At::kLatest});
  }
  if (ends.empty()) return false;
  // The queue does not count the records behind an open transaction.
  const auto listed = context.client.ListOffsets(ends, context.timeout_ms);
  return !listed.ok() || std::ranges::any_of(*listed, [](const OffsetAnswer& end) {
    return end.last_stable_offset < end.offset;
  });
}

Status DeleteQueue(const Context& context, const std::string& queue) {
  TRY(ConfirmLoss(context,
                  "delete the queue " + Printable(queue) +
                      " with its settings, and forget which records it has finished?",
                  [&] { return HasRecordsLeft(context, queue); }));
  TRY((QueueCalls{context.client, context.timeout_ms}.Delete(queue)));
  return Answer(context, json::Document({{"queue", queue}, {"deleted", true}}),
                "deleted queue " + Printable(queue));
}

Command QueueDeleteRow() {
  const auto queue = std::make_shared<std::string>();
  return {.name = "delete",
          .about = "Delete a queue without workers, with its settings; its topics stay",
          .more = "Without a terminal, it needs --yes if the queue has unfinished or dead records.",
          .arguments = {QueueArgument(queue.get())},
          .examples = {{"Without confirmation", "jangada queue delete mailers --yes"}},
          .json = R"({"queue": "string", "deleted": "boolean"})",
          .also = {"rm", "remove", "drop"},
          .run = [queue](const Context& context) { return DeleteQueue(context, *queue); }};
}

}  // namespace

void CopyDeadRecords(const v1::DescribeQueueResponse& queue, QueueSettingChanges& changes) {
  const bool is_set = std::ranges::any_of(queue.settings(), [](const auto& setting) {
    return setting.name() == kCopyRecordKey && !setting.is_default();
  });
  if (is_set || std::ranges::count(changes.reset, kCopyRecordKey) > 0) return;
  changes.set.emplace(kCopyRecordKey, "true");
}

Status ChangeQueueSettings(const QueueCalls& calls, const std::string& queue,
                           const QueueSettingChanges& changes) {
  v1::AlterQueueRequest request;
  request.set_queue(queue);
  for (const std::string& key : changes.reset) request.add_unset(key);
  for (const auto& [key, value] : changes.set) {
    if (key != kDeadLettersKey) {
      (*request.mutable_set())[key] = value;
    } else {
      value.empty() ? request.add_unset(key) : request.set_dead_letter_topic(value);
    }
  }
  return calls.Alter(request);
}

Option QueueArgument(std::string* queue) {
  return {.names = "QUEUE",
          .target = queue,
          .help = "The queue's name",
          .required = true,
          .refuses_empty = true};
}

Result<v1::QueueStart> ParseQueueStart(const std::string& text) {
  TRY_ASSIGN(const StartPosition position, ParseStartPosition(text));
  v1::QueueStart start;
  switch (position.kind) {
    case StartPosition::Kind::kBeginning: start.set_beginning(true); break;
    case StartPosition::Kind::kEnd: start.set_end(true); break;
    case StartPosition::Kind::kOffset: start.set_offset(position.offset); break;
    case StartPosition::Kind::kTime: start.set_timestamp_ms(position.time_ms); break;
    case StartPosition::Kind::kLast:
      return Invalid("a queue cannot begin at the last N records; give beginning, end or a time");
  }
  return start;
}

std::set<std::string> TopicsReadBy(const v1::DescribeQueueResponse& queue) {
  std::set<std::string> topics;
  for (const v1::QueueBacklog& one : queue.partitions()) topics.insert(one.topic());
  for (const v1::PartitionId& one : queue.silent_partitions()) topics.insert(one.topic());
  return topics;
}

Command QueueCommands() {
  return {.name = "queue",
          .about = "Create, inspect and steer queues, whose workers share records one by one",
          .examples = {{"All queues", "jangada queue list"}},
          .also = {"queues", "share-groups"},
          .commands = {QueueCreateRow(), QueueAlterRow(), QueueListRow(), QueueDescribeRow(),
                       QueueWorkRow(), QueueResetRow(), QueueDeadRow(), QueueRedriveRow(),
                       QueueDiscardRow(), QueueDeleteRow()}};
}

}  // namespace jangada::client
