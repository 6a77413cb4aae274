// MissingBucket: warns for as long as a node without a bucket belongs to a cluster that has had a
// backup. An option is easily lost on all nodes at once, and the backup's own warnings and metrics
// go with it. On the controller's executor.
#pragma once

#include "base/timer.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server::backup {

class MissingBucket {
 public:
  explicit MissingBucket(Executor& executor) : timer_(executor) {}

  /// At the start, and when the backup's state has changed.
  void Check(const ClusterMetadata& metadata);
  void Stop();

 private:
  void Warn();

  Timer timer_;
};

}  // namespace jangada::server::backup
