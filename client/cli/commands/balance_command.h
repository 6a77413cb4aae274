// jangada cluster balance, and what `topic alter --replicas` shares with it.
#pragma once

#include <string>

#include "client/cli/balance/moves.h"

namespace jangada::client {

Command BalanceRow();

/// Returns once every partition of the topic has so many replicas.
Status AlterReplicas(const Context& context, const std::string& topic, int32_t replicas,
                     const MoveLimits& limits);

}  // namespace jangada::client
