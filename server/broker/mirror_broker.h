// MirrorBroker: the part of Broker that concerns mirrored topics. Threads and errors are Broker's.
#pragma once

#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/cluster/mirror_processes.h"
#include "server/partition/mirror/requests.h"

namespace jangada::server {

class MirrorBroker {
 public:
  virtual ~MirrorBroker() = default;

  /// Only the partition's leader answers: see Partition::Import.
  virtual void Import(ImportRequest request, Callback<Result<ImportResult>> done) = 0;
  /// The partitions that this node leads, of topics that are or were mirrors.
  virtual void DescribeHere(Callback<std::vector<MirrorView>> done) = 0;
  /// At the controller's leader. A kFollow takes one step: see NextFollowStep.
  virtual void Change(MirrorChange change, Callback<Status> done) = 0;
  virtual MirrorProcesses& processes() = 0;
};

}  // namespace jangada::server
