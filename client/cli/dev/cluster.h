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
#include "client/cli/dev/settings.h"
#include "client/cli/dev/supervisor.h"
#include "client/cli/machine/system.h"
#include "jangada/cluster.h"

namespace jangada::client::dev {

struct ClusterState {
  ClusterView cluster;
  std::vector<PartitionStateView> partitions;
};

struct Layout {
  int32_t nodes = 1;
  // The first node's; each further node has the next one. 0: free ports.
  int32_t grpc_port = 0;
  int32_t kafka_port = 0;
  bool is_relayed = false;  // clients reach the nodes through the relay
};

class Cluster {
 public:
  Cluster(Supervisor& supervisor, std::filesystem::path directory, NodeSettings settings)
      : supervisor_(supervisor), directory_(std::move(directory)), settings_(std::move(settings)) {}

  /// Starts the nodes, with certificates if the settings need them, and waits until they serve.
  /// kInvalidArgument: the server refuses the settings.
  Result<ClusterState> Create(const Layout& layout, Network& network);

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
  /// The directory of the administrator's certificate. Empty: the gRPC API has no TLS.
  std::string AdminTlsDir() const;

 private:
  struct Node {
    int32_t id = 0;
    uint16_t peer = 0, http = 0, grpc = 0, kafka = 0;  // where it listens
    uint16_t advertised_grpc = 0, advertised_kafka = 0;
    pid_t pid = 0;  // 0: we have stopped it
  };

  std::string PathOf(const Node& node) const;
  Status ReservePorts(const Layout& layout, Network& network);
  Status CheckSettings();
  /// What `jangada-server --print-config` prints for the first node.
  Result<std::string> PrintConfig();
  Program ServerOf(const Node& node) const;

  Supervisor& supervisor_;
  const std::filesystem::path directory_;
  const NodeSettings settings_;
  const std::filesystem::path certificates_ = directory_ / "certificates";
  const std::filesystem::path server_ = ServerProgram();
  std::vector<Node> nodes_;
  bool has_certificates_ = false;
  bool grpc_has_tls_ = false;
  bool http_has_tls_ = false;
};

}  // namespace jangada::client::dev
