// jangada queue in the table of commands, and what its rows share.
#pragma once

#include <set>
#include <string>

#include "client/cli/parser/command.h"

namespace jangada::v1 {
class DescribeQueueResponse;
class QueueStart;
}  // namespace jangada::v1

namespace jangada::client {

Command QueueCommands();
Command QueueResetRow();
Command QueueDeadRow();
Command QueueRedriveRow();
Command QueueDiscardRow();

Option QueueArgument(std::string* queue);

/// As ParseStartPosition, but for -N. kInvalidArgument.
Result<v1::QueueStart> ParseQueueStart(const std::string& text);

/// Also those whose partitions are silent.
std::set<std::string> TopicsReadBy(const v1::DescribeQueueResponse& queue);

}  // namespace jangada::client
