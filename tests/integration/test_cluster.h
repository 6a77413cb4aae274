// TestCluster: nodes as processes, in a temporary folder and on free ports, for tests that kill
// them. A node that crashes, ends unasked or logs a sanitizer's report fails the test. A failed
// test keeps its nodes' logs, and prints their ends and their directory. One thread.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "jangada/client.h"
#include "jangada/consumer.h"
#include "jangada/producer.h"
#include "tests/integration/server_process.h"

namespace jangada::integration {

inline constexpr std::chrono::seconds kPatience{90};
inline constexpr int64_t kCallMs = 60'000;

class TestCluster {
 public:
  /// Starts nothing yet. `settings` as --set takes them, for every node.
  explicit TestCluster(int seed_nodes, std::vector<std::string> settings = {});
  ~TestCluster();

  /// A node that is no seed node.
  int AddJoiner();
  /// From its next start on the node listens elsewhere, and the lists of seed nodes say so.
  void TakePorts(int node);

  void Start(int node, const std::vector<std::string>& more_settings = {});
  void StartAll();
  /// Waits until each of these nodes answers clients, knows the controller's leader, and hears the
  /// others.
  [[nodiscard]] bool WaitServing(const std::vector<int>& nodes);
  [[nodiscard]] bool StartAndServe();  // all of them

  void Kill(int node);
  void Signal(int node, int signal);
  void Pause(int node);
  void Resume(int node);
  /// SIGTERM, and waits: the exit code; -1 if it does not end.
  [[nodiscard]] int Terminate(int node);
  /// How the node ended by itself: the exit code; -1 if it still runs after `patience`. A test
  /// that expects a node to end must call this. An end by a signal fails the test even so.
  [[nodiscard]] int WaitForEnd(int node, std::chrono::milliseconds patience = kPatience);
  bool Runs(int node);
  pid_t Pid(int node) const { return processes_.at(node)->pid(); }
  /// REQUIRES: the node does not run.
  void Wipe(int node);

  std::vector<int> nodes() const;
  std::string data_dir(int node) const { return folder_ + "/node-" + std::to_string(node); }
  std::string log_path(int node) const { return data_dir(node) + ".log"; }
  std::string Log(int node) const { return ReadFile(log_path(node)); }
  std::string grpc_address(int node) const;
  std::string peer_address(int node) const;
  std::string kafka_address(int node) const;
  int kafka_port(int node) const { return ports_.at(node).kafka; }
  int grpc_port(int node) const { return ports_.at(node).grpc; }
  int peer_port(int node) const { return ports_.at(node).peer; }
  int http_port(int node) const { return ports_.at(node).http; }

  /// A client that knows these nodes; all of them if none is named.
  std::unique_ptr<client::Client> MakeClient(std::vector<int> nodes = {}) const;

 private:
  struct Ports {
    int grpc = 0;
    int peer = 0;
    int kafka = 0;
    int http = 0;
  };
  std::string SeedNodes() const;
  void Fail(int node, const std::string& what);

  const int seed_nodes_;
  const std::vector<std::string> settings_;
  std::string folder_;
  std::map<int, Ports> ports_;
  std::map<int, std::unique_ptr<ServerProcess>> processes_;
  std::set<int> unchecked_;  // nodes that were started, and whose end has not been checked
  bool has_failed_ = false;
};

/// Asks again until `condition` holds; false when it does not in time.
[[nodiscard]] bool Eventually(const std::function<bool()>& condition,
                              std::chrono::milliseconds patience = kPatience);

}  // namespace jangada::integration
