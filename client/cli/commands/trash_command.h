// jangada topic delete | trash | undelete | purge: rows of TopicCommands.
#pragma once

#include "client/cli/parser/command.h"

namespace jangada::client {

Command DeleteTopicRow();
Command TrashRow();
Command UndeleteTopicRow();
Command PurgeTopicRow();

}  // namespace jangada::client
