// The real table of commands, for tests that go through all of it.
#pragma once

#include <functional>
#include <string>

#include "client/cli/apply/apply_command.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/dev/dev_command.h"

namespace jangada::client {

inline Command WholeTable() {
  return {.name = "jangada", .about = "", .commands = {CausesRow(),         TopicCommands(),
                                                       ProduceRow(),        ConsumeRow(),
                                                       OffsetsRow(),        ClusterCommands(),
                                                       PartitionCommands(), GroupCommands(),
                                                       QueueCommands(),     TransactionCommands(),
                                                       NodeCommands(),      ConfigCommands(),
                                                       UserCommands(),      AclCommands(),
                                                       ApplyRow(),          LogLevelRow(),
                                                       WaitRow(),           DevRow(),
                                                       RecoverRow(),        BucketCommands(),
                                                       BenchCommands(),     ProfileCommands(),
                                                       LoginRow(),          LogoutRow(),
                                                       WhoAmIRow()}};
}

/// Every command and group below `group`, with its path.
inline void ForEach(const Command& group, const std::string& path,
                    const std::function<void(const Command&, const std::string& path)>& visit) {
  for (const Command& command : group.commands) {
    const std::string own = path.empty() ? command.name : path + " " + command.name;
    visit(command, own);
    ForEach(command, own, visit);
  }
}

}  // namespace jangada::client
