// jangada queue in the table of commands, and what its rows share.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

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

struct QueueCalls;

struct QueueSettingChanges {
  std::map<std::string, std::string> set;
  std::vector<std::string> reset;
};

/// Letters that an operator asks for have their records in them, unless the queue says otherwise.
void CopyDeadRecords(const v1::DescribeQueueResponse& queue, QueueSettingChanges& changes);

/// All of them or none; the queue need not exist yet.
Status ChangeQueueSettings(const QueueCalls& calls, const std::string& queue,
                           const QueueSettingChanges& changes);

Option QueueArgument(std::string* queue);

/// As ParseStartPosition, but for -N. kInvalidArgument.
Result<v1::QueueStart> ParseQueueStart(const std::string& text);

/// Also those whose partitions are silent.
std::set<std::string> TopicsReadBy(const v1::DescribeQueueResponse& queue);

}  // namespace jangada::client
