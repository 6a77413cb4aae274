// jangada cluster balance, and what `topic alter --replicas` shares with it.
#pragma once

#include <string>
#include <vector>

#include "client/cli/balance/moves.h"

namespace jangada::client {

Command BalanceRow();

struct ReplicaChange {
  std::vector<std::string> topics;
  int32_t replicas = 0;
  Layout layout;
  BalancePlan plan;
};

using AskUser = Status (*)(const Context& context, const std::string& question);

/// Checks that the topics can have so many replicas, and calls `confirm` with the node's warning
/// before any is dropped. It changes nothing.
Result<ReplicaChange> PrepareReplicaChange(const Context& context,
                                           const std::vector<TopicView>& topics, int32_t replicas,
                                           AskUser confirm);

/// Returns once every partition of the topics has the new number.
Status AlterReplicas(const Context& context, const ReplicaChange& change, const MoveLimits& limits);

}  // namespace jangada::client
