// jangada topic delete | trash | undelete | purge: rows of TopicCommands.
#pragma once

#include <string>

#include "client/cli/context.h"
#include "client/cli/parser/command.h"

namespace jangada::client {

Command DeleteTopicRow();
Command TrashRow();
Command UndeleteTopicRow();
Command PurgeTopicRow();

/// Deletes a topic permanently, also in a cluster of older programs.
Status EraseTopic(const Context& context, const std::string& name);

}  // namespace jangada::client
