// Reads a cluster's layout, and carries out a plan of moves at a bounded rate (move_window.h).
// Each move is complete in itself, so an interrupted plan leaves a sound cluster. Blocks; one
// thread.
#pragma once

#include <vector>

#include "client/cli/balance/balance_plan.h"
#include "client/cli/context.h"
#include "client/cli/parser/command.h"

namespace jangada::client {

struct MoveLimits {
  ByteCount rate{50 << 20};  // a second, of all copies together
  int32_t parallel = 0;      // partitions that are copied at once; 0: not given
};

/// --rate SIZE
Option RateOption(MoveLimits* limits);

/// Asks every live node for the sizes of its replicas.
Result<Layout> ReadLayout(const Context& context);

/// Until all are done, or a --timeout that was given is over. Prints a line for each, unless the
/// output is JSON. kFailedPrecondition: somebody else changed one of the partitions.
Status RunMoves(const Context& context, const Layout& layout, const std::vector<Move>& moves,
                const MoveLimits& limits);

/// Whether the voters are these nodes, and are to stay so.
bool HasArrived(const PartitionStateView& state, std::vector<int32_t> wanted);

}  // namespace jangada::client
