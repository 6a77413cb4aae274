// WithReplica: how work on the controller's executor reaches a replica of this node.
#pragma once

#include <functional>

#include "base/callback.h"
#include "server/replication/replica.h"

namespace jangada::server {

/// Runs the task on the group's shard with its replica, or with nullptr if that does not run here.
using WithReplica = std::function<void(GroupId, Callback<Replica*>)>;

}  // namespace jangada::server
