// jangada consume --latest: the present value of each key.
#pragma once

#include "client/cli/commands/consume_command.h"

namespace jangada::client {

/// Reads the ranges, more than once if their keys need more than --max-memory, and prints the last
/// record of each key that is not deleted. `from_beginning`: as for PrintRanges.
Status PrintLatest(const Context& context, const ConsumeOptions& options, const ReadRanges& ranges,
                   bool from_beginning);

}  // namespace jangada::client
