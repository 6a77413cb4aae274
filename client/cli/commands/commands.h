// The rows of the table of commands, a function for each part of it. main.cc puts them together.
#pragma once

#include <vector>

#include "client/cli/parser/command.h"

namespace jangada::client {

Command TopicCommands();
Command CompactTopicRow();
Command ProduceRow();
Command ConsumeRow();
Command OffsetsRow();
Command CausesRow();
Command ClusterCommands();
Command ConfigCommands();
Command UserCommands();
Command AclCommands();
Command QuotaCommands();
Command PartitionCommands();
Command GroupCommands();
Command TransactionCommands();
Command NodeCommands();
Command NodeEraseRow();
Command NodeScrubRow();
Command LogLevelRow();
Command WaitRow();
Command LoginRow();
Command LogoutRow();
Command WhoAmIRow();
Command RecoverRow();
Command BucketCommands();
Command RestoreRow();
Command BenchCommands();
Command ProfileCommands();

/// An argument that names a topic; shells complete it, and "did you mean" knows it.
Option TopicArgument(std::string* topic);

}  // namespace jangada::client
