// jangada queue work: a worker that runs a shell command for each job, and settles the job by the
// command's exit code.
#pragma once

#include "client/cli/parser/command.h"

namespace jangada::client {

Command QueueWorkRow();

}  // namespace jangada::client
