// What `jangada queue list` and `describe` print, as tables and as JSON. Pure.
#pragma once

#include <string>
#include <vector>

#include "jangada/v1/queue.pb.h"

namespace jangada::client {

std::string QueuesTable(const v1::ListQueuesResponse& list, bool color);
/// Its partitions; then its workers and the settings that are set, if there are any.
std::string QueueTables(const v1::DescribeQueueResponse& queue, bool color);

/// Sentences for stderr about hindrances and lost records.
std::vector<std::string> QueueWarnings(const v1::ListQueuesResponse& list);
std::vector<std::string> QueueWarnings(const v1::DescribeQueueResponse& queue);

/// What holds up the partition, and where; empty: nothing.
std::string HindranceSentence(const v1::QueueBacklog& partition);

std::string QueuesJson(const v1::ListQueuesResponse& list);
std::string QueueJson(const std::string& name, const v1::DescribeQueueResponse& queue);

/// Their shapes (Command::json).
std::string QueuesShape();
std::string QueueShape();

}  // namespace jangada::client
