// jangada produce --at-offset: all records of the input are appended at that offset as one batch,
// or none is. The command's thread.
#pragma once

#include <vector>

#include "client/cli/commands/produce_transaction.h"

namespace jangada::client {

Option AtOffsetOption(ProduceOptions* options);
Status CheckAtOffsetOptions(const ProduceOptions& options);

/// kFailedPrecondition: the partition ends elsewhere, and the sentence says where.
Status ProduceAtOffset(const Context& context, const ProduceOptions& options,
                       const TopicView& topic, const ProduceInput& input);

}  // namespace jangada::client
