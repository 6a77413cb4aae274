#include "client/cli/commands/queue_orders.h"

#include <set>

#include "base/invalid.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/parser/suggest.h"

namespace jangada::client {

Option OrderTopicsArgument(std::vector<std::string>* topics) {
  return {.names = "TOPIC",
          .target = topics,
          .help = "Only in these topics; none: in all that the queue reads",
          .comma_separated = true,
          .completion = Completion::kTopics,
          .refuses_empty = true};
}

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

}  // namespace jangada::client
