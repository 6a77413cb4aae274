// The check before a stop: asks the leader of each group that has a replica here, in the trash too,
// whether the other replicas could go on alone, and asks again about those that soon may. They must
// hold what was committed when the check began. A majority that includes this node can run far
// ahead of the rest, and producers would wait for the rest to catch up. Runs on group 0's shard.
#pragma once

#include <cstdint>

#include "base/executor.h"
#include "server/broker/broker.h"
#include "server/controller/liveness.h"
#include "server/node/drain/stop_obstacle.h"
#include "server/replication/replica.h"

namespace jangada::server {

struct StopCheck {  // all outlive the executor's last turn
  Executor& executor;
  Broker& broker;
  const Liveness& liveness;
  const Replica& controller;
  bool drained = false;     // then what is still led here is an obstacle
  int64_t patience_us = 0;  // for obstacles that pass
  int64_t limit_us = 0;     // for everything, leaders that do not answer included
};

void RunStopCheck(const StopCheck& check, Callback<StopVerdict> done);

}  // namespace jangada::server
