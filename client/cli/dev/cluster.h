// Cluster: the nodes of `jangada dev`, each an ordinary jangada-server. Their ids begin at 1. Every
// call that waits fails with kShuttingDown once the run is over, and with kInternal if a node has
// exited by itself. On the supervisor's thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/cli/dev/network.h"
#include "client/cli/dev/supervisor.h"
#include "client/cli/machine/system.h"
#include "jangada/cluster.h"

namespace jangada::client::dev {

struct ClusterState {
  ClusterView cluster;
  std::vector<PartitionStateView> partitions;
};

class Cluster {
 public:
  Cluster(Supervisor& supervisor, std::filesystem::path directory)
      : supervisor_(supervisor), directory_(std::move(directory)) {}

  /// Starts the nodes and waits until they serve. `is_relayed`: they advertise ports of the relay.
  Status Create(int32_t node_count, Network& network, bool is_relayed);

  /// REQUIRES: these nodes are stopped.
  Status Start(const std::vector<int32_t>& ids);
  /// Sends the signal to all of them, and waits until they have exited.
  Status Stop(const std::vector<int32_t>& ids, int signal);
  Status Pause(int32_t id, int64_t ms);
  Status Sleep(int64_t ms);
  /// Waits until each node serves and hears all others, and every replica has caught up. kTimeout
  /// says what is still missing after two minutes.
  Result<ClusterState> AwaitHealthy();

  std::vector<int32_t> ids() const;
  /// The advertised addresses, separated by commas.
  std::string Bootstrap(Api api) const;
  std::string ConsoleUrl() const;

 private:
  struct Node {
    int32_t id = 0;
    uint16_t peer = 0, http = 0, grpc = 0, kafka = 0;  // where it listens
    uint16_t advertised_grpc = 0, advertised_kafka = 0;
    pid_t pid = 0;  // 0: we have stopped it
  };

  std::string PathOf(const Node& node) const;
  std::vector<std::string> SettingsOf(const Node& node) const;

  Supervisor& supervisor_;
  const std::filesystem::path directory_;
  const std::filesystem::path server_ = ServerProgram();
  std::vector<Node> nodes_;
};

}  // namespace jangada::client::dev
