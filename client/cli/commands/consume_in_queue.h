// jangada consume --queue: a worker whose work is to print. It accepts a record once it is done
// (record_output.h). It retries the one at which a pipe's reader has ended, and gives back the
// others without the cost of a delivery.
#pragma once

#include "client/cli/commands/consume_command.h"

namespace jangada::client {

/// kInvalidArgument names an option that has no meaning in a queue.
Status CheckOptionsForQueue(const ConsumeOptions& options);

Status PrintInQueue(const Context& context, const ConsumeOptions& options);

}  // namespace jangada::client
