// jangada cluster balance, and what `topic alter --replicas` shares with it.
#pragma once

#include <string>
#include <vector>

#include "client/cli/balance/moves.h"

namespace jangada::client {

Command BalanceRow();

/// Returns once every partition of these topics has so many replicas.
Status AlterReplicas(const Context& context, const std::vector<std::string>& topics,
                     int32_t replicas, const MoveLimits& limits);

}  // namespace jangada::client
