// Node: the composition root. Builds the services in order, starts them, and takes them down again
// so that no acknowledged record is left behind. One thread starts and stops it; the rest happens
// on the threads that it made: shards, the log syncer, gRPC's.
//
// Order of life: data folder, store, shards, transport, bootstrap (finding out which cluster this
// is), group 0, the partitions that its metadata names, the clients' API.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "server/config/config.h"

namespace jangada::server {

class Node {
 public:
  /// `on_fatal`: the node must end now, with this sentence; called at most once, from any thread,
  /// and it must not call back into the node. After kIoError nothing is known of the disk: end
  /// without Stop().
  /// `load_config` reads the configuration as at this start, to see whether the next would work.
  Node(Config config, std::function<void(const Error&)> on_fatal,
       std::function<LoadedConfig()> load_config = {});
  ~Node();  // without Stop(): as if killed
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Opens the folder, listens, and begins to look for the cluster; returns before it is found. An
  /// error names what is in the way (a busy port, another process on the folder, a folder of
  /// another node or version).
  Status Start();

  /// Drains: hands its leaderships over, answers what is under way, writes last checkpoints,
  /// closes. REQUIRES: started.
  void Stop();

  /// Before the process ends for `reason`: writes it down for the status of the next run. Waits a
  /// second at most.
  void RecordFailure(const Error& reason);

  struct Health {
    bool alive = false;   // /healthz would answer 200
    std::string summary;  // the first line of /readyz; of /healthz if it is not alive
  };
  /// Any thread; `done` on another, and never if the node stops first. REQUIRES: started.
  void CheckHealth(std::function<void(Health)> done);

  struct Impl;

 private:
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server
