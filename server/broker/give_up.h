// What a node does when an operator gives up entries of which no replica has a sound copy. On the
// group's shard.
#pragma once

#include "base/callback.h"
#include "server/broker/recovery.h"
#include "server/broker/shard_replicas.h"

namespace jangada::server {

/// With indices, `range` names entries that hide what they were: they get placeholders. Without,
/// its batches are given up, and then the log makes up for commands that may be gone. That step
/// needs a leader that serves, so the first kind comes first. kNotLeader: the group is not led
/// here.
void GiveUpLost(ShardReplicas& host, GroupId group, const LostRange& range, Callback<Status> done);

}  // namespace jangada::server
