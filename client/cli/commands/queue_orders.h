// What the commands share that give orders to a queue's partitions, one topic after the other. A
// topic or partition that fails stops no other; what was done is printed before the error.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/admin/queues.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/command.h"
#include "client/rpc/calls.h"

namespace jangada::client {

struct QueueOrderOptions {
  std::string queue;
  std::vector<std::string> topics;  // none: all
  std::vector<int32_t> partitions;  // none: all
};

Option OrderTopicsArgument(std::vector<std::string>* topics);

/// Those that the options name, or all that the queue reads.
Result<std::vector<std::string>> TopicsOfOrder(const QueueOrderOptions& options,
                                               const v1::DescribeQueueResponse& queue);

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

}  // namespace jangada::client
