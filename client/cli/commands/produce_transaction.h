// jangada produce --transaction: all records of the input are committed, or none is. The command's
// thread.
#pragma once

#include <vector>

#include "client/cli/commands/produce_command.h"
#include "client/cli/input/record_source.h"
#include "client/cli/parser/command.h"
#include "client/cli/stop_signal.h"
#include "jangada/options.h"

namespace jangada::client {

std::vector<Option> TransactionOptionRows(ProduceOptions* options);
Status CheckTransactionOptions(const ProduceOptions& options);

struct ProduceInput {
  RecordSource& records;
  int fd = -1;  // from which they come, unless they are values
  const StopSignal& stop;
};

/// Every error says whether the records were committed. Success means that readers see them.
Status ProduceInTransaction(const Context& context, const ProduceOptions& options,
                            const ProducerOptions& producer_options, const ProduceInput& input);

}  // namespace jangada::client
