// jangada consume --group: prints the partitions that the group assigns, and commits what is
// done (record_output.h). Blocks; one thread.
#pragma once

#include "client/cli/commands/consume_command.h"

namespace jangada::client {

/// `ranges`: of the topic's partitions. Their starts apply where the group has committed nothing.
Status PrintInGroup(const Context& context, const ConsumeOptions& options,
                    const ReadRanges& ranges);

}  // namespace jangada::client
