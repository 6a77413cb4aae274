// jangada user clean: a row of the command `user`.
#pragma once

#include "client/cli/commands/commands.h"

namespace jangada::client {

Command UserCleanRow();

}  // namespace jangada::client
