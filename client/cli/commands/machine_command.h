// The commands that set up the node of the machine on which they run. Rows of `jangada node`.
#pragma once

#include "client/cli/parser/command.h"

namespace jangada::client {

Command NodeListenRow();
Command NodeJoinRow();

}  // namespace jangada::client
