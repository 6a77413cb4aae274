// MemoryCluster: real nodes in one process, for tests of what stands in front of a broker: the
// gRPC services, the Kafka protocol, the client. Each node has its own services, two to four shard
// threads and a log in memory; MemoryNetwork connects them. A node keeps its log and its identity
// when it stops or is killed, and starts from them again.
//
// Nodes are started and ended on the test's thread alone, the rest is called on any. Every wait
// ends: with what it waits for, or with a failed CHECK after kPatience.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/broker/broker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada {
class Shard;
}
namespace jangada::storage {
class MemLogStore;
class ObjectStore;
}  // namespace jangada::storage
namespace jangada::server {
struct Config;
class NodeServices;
}  // namespace jangada::server

namespace jangada::server::testing {

class MemoryNetwork;  // memory_network.h

inline constexpr std::chrono::seconds kPatience{60};

/// Looks every millisecond whether `condition` holds; false: it did not within kPatience.
bool Eventually(const std::function<bool()>& condition);

/// So long that a stalled thread moves no leader. New groups and hand-overs do not wait for it.
inline constexpr int64_t kSteadyElectionTimeoutMs = 5'000;
/// For tests that wait for a leader or a follower to be missed.
inline constexpr int64_t kFailoverElectionTimeoutMs = 1'000;

class MemoryCluster {
 public:
  struct Options {
    int nodes = 3;  // 1, 2, ...
    int64_t election_timeout_ms = kSteadyElectionTimeoutMs;
    /// Changes what a node starts with. Nobody listens at its addresses: they are only told.
    std::function<void(Config&)> configure = [](Config&) {};
    /// The bucket of all nodes, if they have one. It must stop before any node ends.
    storage::ObjectStore* objects = nullptr;
  };

  /// Starts the nodes, and returns when each of them knows all of them and the controller's leader.
  explicit MemoryCluster(const Options& options);
  MemoryCluster() : MemoryCluster(Options()) {}
  ~MemoryCluster();

  /// Of the node's present process. REQUIRES: it runs.
  Broker& broker(NodeId node);
  NodeServices& services(NodeId node);
  /// What a node knows that runs.
  ClusterMetadataPtr metadata();

  // ---- topics; each call returns when every node that runs knows what changed ----
  /// One list of replicas a partition, the first of each leads.
  void CreateTopic(const std::string& name, const std::vector<std::vector<NodeId>>& replicas,
                   const std::map<std::string, std::string>& configs = {});
  /// Partitions with one replica each, on `node`: their leader stays.
  void CreateTopic(const std::string& name, int32_t partitions, NodeId node) {
    CreateTopic(name, std::vector<std::vector<NodeId>>(static_cast<size_t>(partitions), {node}));
  }
  /// The topic has so many partitions from now on.
  void CreatePartitions(const std::string& topic, int32_t total);
  /// The topic of the consumer groups, which a cluster makes when it is first asked for one.
  void CreateGroupsTopic();
  void DeleteTopic(const std::string& name);
  void DeleteRecords(const TopicPartition& where, int64_t offset);
  /// The partition's leader and its term, once all nodes that run agree on them.
  KnownLeader AwaitLeader(const TopicPartition& where);
  /// The partition is to have these replicas; returns when that is decided, and not yet done.
  void MovePartition(const TopicPartition& where, const std::vector<NodeId>& replicas);
  /// Hands the partition over to another of its replicas, which does not give it back by itself.
  void MoveLeadership(const TopicPartition& where, NodeId to);
  /// All records that the partition holds and a consumer may read.
  std::vector<storage::Record> Records(const TopicPartition& where);

  // ---- nodes ----
  void Start(NodeId node);
  /// As `jangada node drain`; returns when `heard_by` knows of it.
  void Drain(NodeId node, NodeId heard_by);
  /// A clean stop: it hands its partitions over first.
  void Stop(NodeId node);
  /// kill -9: what was not synced is lost.
  void Kill(NodeId node);
  /// Kills all that run. Callbacks that they still held are destroyed, so that a test may call this
  /// before it destroys what they refer to.
  void KillAll();
  bool IsUp(NodeId node) const;
  MemoryNetwork& network() { return *network_; }
  storage::MemLogStore& store(NodeId node);

 private:
  struct Process;
  struct Machine;

  void Launch(NodeId node);
  void End(Machine& machine);
  /// Every node that runs knows who runs and who leads the controller.
  void AwaitAllKnown();
  /// Has the node look now at who lives, as it does by itself four times a second or less.
  void LookAtNodes(NodeId node);
  void Await(const std::string& what, const std::function<bool()>& condition);
  void AwaitMetadata(uint64_t version);

  storage::ObjectStore* const objects_;
  std::unique_ptr<MemoryNetwork> network_;
  std::unique_ptr<Shard> disks_;  // of all nodes; outlives them
  std::map<NodeId, Machine> machines_;
};

}  // namespace jangada::server::testing
