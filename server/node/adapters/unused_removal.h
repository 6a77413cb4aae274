// Removes the unused groups and transactional ids of one user at every coordinator that this node
// leads. Any thread; `done` runs on a shard.
#pragma once

#include <string>

#include "base/callback.h"
#include "base/result.h"
#include "server/broker/maintenance.h"
#include "server/broker/replica_manager.h"

namespace jangada::server {

void RemoveUnusedOf(const std::string& principal, bool validate_only,
                    const ReplicaManager& replicas, Callback<Result<UnusedRemoved>> done);

}  // namespace jangada::server
