// Maintenance: what the gRPC API asks of this node alone before it is stopped, and while replicas
// are moved. proto/jangada/v1/maintenance.proto describes each call. Callable from any thread;
// `done` runs on a shard's.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"

namespace jangada::server {

struct StopVerdict {
  std::vector<std::string> obstacles;  // a sentence for each cause; none: the node may stop
  bool permanent = false;              // waiting does not help
};

class Maintenance {
 public:
  virtual ~Maintenance() = default;
  virtual void SetDrained(bool drained, Callback<> done) = 0;
  virtual void CheckStop(Callback<Result<StopVerdict>> done) = 0;
  virtual void LimitCopyRate(GroupId group, int64_t bytes_per_second, Callback<> done) = 0;
};

}  // namespace jangada::server
