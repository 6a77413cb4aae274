#include "client/cli/commands/queue_waiting.h"

#include <algorithm>
#include <map>

#include "client/admin/queues.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/context.h"
#include "client/cli/output/exit_code.h"
#include "client/cli/output/queue_report.h"
#include "client/cli/parser/values.h"

namespace jangada::client {

Result<QueueRest> RestOfQueue(Client& client, const std::string& queue,
                              const std::vector<std::string>& topics, const ReadRanges& ranges,
                              int64_t timeout_ms) {
  const auto described = QueueCalls{client, timeout_ms}.Describe(queue);
  if (!described.ok()) {
    const Error& error = described.error();
    // The worker's subscription creates the queue.
    const bool may_pass =
        error.code == ErrorCode::kNotFound || ExitCodeOf(error.code) == kExitUnavailable;
    if (!may_pass) return error;
    return QueueRest{.is_complete = false, .trouble = error.message};
  }
  QueueRest rest;
  for (const v1::QueueBacklog& one : described->partitions()) {
    if (std::ranges::count(topics, one.topic()) == 0) continue;
    rest.waiting += one.waiting();
    rest.in_flight += one.in_flight();
    if (rest.trouble.empty()) rest.trouble = HindranceSentence(one);
    const auto range = ranges.find({one.topic(), one.partition()});
    if (range != ranges.end() && one.end_offset() < range->second.end) rest.is_complete = false;
  }
  for (const v1::PartitionId& one : described->silent_partitions()) {
    if (std::ranges::count(topics, one.topic()) == 0) continue;
    rest.is_complete = false;
    rest.trouble = "no leader answers for " + Shown({one.topic(), one.partition()});
  }
  const std::set<std::string> read = TopicsReadBy(*described);
  for (const std::string& topic : topics) {
    if (read.contains(topic)) continue;
    // One that was deleted has nothing waiting.
    const auto view = client.DescribeTopics({topic}, timeout_ms);
    if (!view.ok() && view.error().code == ErrorCode::kUnknownTopic) continue;
    rest.is_complete = false;
    rest.trouble = "the queue does not read " + topic + " yet";
  }
  return rest;
}

std::optional<QueueLocks> LocksOfQueue(Client& client, const std::string& queue,
                                       int64_t timeout_ms) {
  const auto described = QueueCalls{client, timeout_ms}.Describe(queue);
  if (!described.ok()) return std::nullopt;
  std::map<std::string, std::string> settings;
  for (const auto& setting : described->settings()) settings[setting.name()] = setting.value();
  const std::optional<int64_t> duration_ms =
      ParseInteger(settings["share.record.lock.duration.ms"]);
  if (!duration_ms) return std::nullopt;
  return QueueLocks{.duration_ms = *duration_ms,
                    .are_renewed = settings["share.renew.acknowledge.enable"] != "false"};
}

}  // namespace jangada::client
