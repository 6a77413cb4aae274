// ProgressCounter: how a workload tells the judge of an outage (outage.h) that it is being served.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "server/cluster/cluster_metadata.h"
#include "server/partition/requests.h"

namespace jangada::sim {

struct ProgressCounter {
  /// Whether the client depends on this partition. Every client may depend on the controller.
  using Needs = std::function<bool(const server::TopicPartition&)>;

  std::string client;  // for people
  Needs needs;
  /// Grows whenever the client has completed some work.
  std::function<int64_t()> count;
};

}  // namespace jangada::sim
