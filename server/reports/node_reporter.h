// NodeReporter: makes this node's NodeReport (status.proto) from the soft state that the node has
// anyway, and remembers since when each condition holds. It waits for no shard and no peer, so
// it answers while they hang. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "server/cluster/erase_state.h"
#include "server/reports/self_report.h"
#include "server/reports/vital_signs.h"

namespace jangada::v1 {
class NodeReport;
}

namespace jangada::server {

class Broker;

/// What a report needs and the Broker does not tell. Any thread; never waits.
class NodeSampler {
 public:
  struct Peer {
    bool connected = false;
    uint64_t connections = 0;  // made since the process began
  };
  /// The entries of one group of which no replica has a sound copy.
  struct Loss {
    GroupId group;
    int64_t base_offset = 0;
    int64_t end_offset = 0;
    int64_t records = 0;
  };
  struct Sample {
    int64_t uptime_ms = 0;
    bool bootstrapping = false;
    bool restarted = false;
    bool disk_low = false;
    uint64_t syncs = 0;  // since the process began
    uint64_t sync_us = 0;
    std::map<NodeId, Peer> peers;
    std::optional<int64_t> certificate_left_ms;  // nullopt: no TLS
    bool tls_files_refused = false;
    uint64_t waiting_entries = 0;  // damaged, and neither repaired nor lost
    uint64_t repaired_entries = 0;
    std::vector<Loss> losses = {};
    int64_t scrubbed_at_ms = 0;
    EraseState erase = {};
    int64_t damaged_store_bytes = 0;
    SelfReport self = {};
  };
  struct Traffic {
    uint64_t produced_records = 0;
    uint64_t produced_bytes = 0;
    uint64_t fetched_bytes = 0;
  };

  virtual ~NodeSampler() = default;
  virtual Sample Take() const = 0;
  virtual VitalSigns::Counters CountVitals() const = 0;
  /// `done` gets the uptime in milliseconds and the round trip in microseconds. It is not called
  /// where the echo could not be sent.
  virtual void SendEcho(const VitalSigns::Echo& echo, Callback<int64_t, int64_t> done) const = 0;
  /// `done` runs on a shard, and never if one hangs or has stopped.
  virtual void CountTraffic(Callback<Traffic> done) const = 0;
};

class NodeReporter {
 public:
  /// Of the whole cluster; see PartitionCounts in status.proto.
  struct Counts {
    int64_t without_leader = 0;
    int64_t read_only = 0;
    int64_t short_of_replicas = 0;
    int64_t at_risk = 0;
    int64_t moving = 0;
  };

  /// `broker` outlives this.
  NodeReporter(const Broker& broker, std::unique_ptr<NodeSampler> sampler);
  ~NodeReporter();

  /// About once a second, after every shard has run a task. `empty_disks`: the members that last
  /// connected without their data.
  void Observe(std::set<NodeId> empty_disks);

  /// Without traffic and groups.
  v1::NodeReport Report();
  Counts CountPartitions();
  const NodeSampler& sampler() const;

 private:
  struct Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server
