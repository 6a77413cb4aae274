// jangada apply in the table of commands.
#pragma once

#include "client/cli/parser/command.h"

namespace jangada::client {

Command ApplyRow();

}  // namespace jangada::client
