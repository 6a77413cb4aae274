// Where a read of the command line begins and ends in each partition. Blocks; one thread.
#pragma once

#include <string>
#include <vector>

#include "client/cli/commands/consume_command.h"
#include "client/cli/input/start_position.h"

namespace jangada::client {

/// A count is waited for, as if following.
inline bool StopsAtEnd(const ConsumeOptions& options) {
  return !options.follow && options.count == 0;
}

/// What follows a partition's number where that alone does not name it.
inline std::string OfTopic(const ConsumeOptions& options, const std::string& topic) {
  return options.topics.size() > 1 ? " of " + topic : "";
}

Result<std::vector<TopicPartition>> PartitionsToRead(const Context& context,
                                                     const ConsumeOptions& options);

Result<ReadRanges> FindRanges(const Context& context, const std::vector<TopicPartition>& partitions,
                              const StartPosition& from, const StartPosition& until,
                              const ConsumeOptions& options);

/// All partitions of the options' topics, from their beginning to their present end.
Result<ReadRanges> WholeRanges(const Context& context, const ConsumeOptions& options);

}  // namespace jangada::client
