// ClusterView: the cluster as Kafka's clients are told it, at one moment: which nodes live, who
// leads what. Soft state of this node; a client that acts on an old one is told NOT_LEADER and asks
// again. Addresses are those of the listener that was asked; a node without a listener of that name
// counts as unreachable. Built and used on one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/broker/broker.h"
#include "server/kafka/call.h"
#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

/// All operations on a topic and on the cluster, as bits of Kafka's numbers.
inline constexpr int32_t kTopicOperations = 0b0'1101'1111'1000;  // read, write, create, delete, ...
inline constexpr int32_t kClusterOperations = 0b1'1111'1010'0000;  // create, alter, describe, ...

/// One partition, in the fields that Metadata and DescribeTopicPartitions share.
struct PartitionLine {
  Code error_code = Code::kNone;
  int32_t leader_id = -1;
  int32_t leader_epoch = -1;
  std::vector<int32_t> replicas;
  // On nodes heard from recently, and close to the leader's end; none while nobody is known to
  // lead.
  std::vector<int32_t> in_sync;
  std::vector<int32_t> offline;  // on nodes not heard from
};

class ClusterView {
 public:
  /// REQUIRES: the call outlives the view.
  template <class Request>
  explicit ClusterView(const Call<Request>& call) : ClusterView(call.shared(), call.connection()) {}

  const ClusterMetadata& metadata() const { return *metadata_; }
  /// nullptr: there is none.
  const TopicInfo* FindTopic(const std::string& name) const;
  const TopicInfo* FindTopic(const Uuid& id) const;

  /// The live nodes that told where Kafka's clients reach them. A node that hears of no controller
  /// may be cut off: it names all, for clients forget whom they are not told, and would stay with
  /// it.
  std::vector<NodeEndpoint> Nodes() const;
  /// The others that told it, which are not heard from.
  std::vector<NodeEndpoint> AbsentNodes() const;
  /// nullopt: it is not heard from, or never told where.
  std::optional<NodeEndpoint> EndpointOf(NodeId node) const;
  /// One of Nodes() in any case: librdkafka waits minutes for a controller that it is not told how
  /// to reach, and every node forwards what concerns it. -1: there is none.
  int32_t ControllerId() const;
  PartitionLine Describe(const TopicInfo& topic, const PartitionInfo& partition) const;

 private:
  ClusterView(HandlerContext& shared, const Connection& connection);
  bool IsReachable(NodeId node) const;

  const Broker& broker_;
  const Connection& connection_;
  TopicIds& topic_ids_;
  const ClusterMetadataPtr metadata_;
  const int64_t now_us_;
  const bool is_cut_off_;
  const bool only_live_;  // are named: this node hears of a controller, and is not cut off
  mutable std::shared_ptr<const TopicIds::Index> by_id_;  // once it is asked for
  std::set<NodeId> live_;
};

/// Where to find the leader of a partition after NOT_LEADER (KIP-951); nullopt: nobody knows.
struct LeaderHint {
  LeaderIdAndEpoch leader;
  NodeEndpoint endpoint;
};
std::optional<LeaderHint> HintFor(const Broker& broker, const Connection& connection,
                                  const TopicPartition& where);
/// Adds an endpoint unless it is there.
void AddEndpoint(const NodeEndpoint& endpoint, std::vector<NodeEndpoint>* endpoints);

/// kNone, or what a client must be told whose knowledge of the leader is older or newer than this
/// node's. -1: it knows nothing.
Code CheckLeaderEpoch(const Broker& broker, const TopicPartition& where, int32_t epoch);

/// Whether it is a partition of one of the cluster's own topics, which clients read as empty.
bool IsInternalPartition(const ClusterMetadata& metadata, const TopicPartition& where);

/// How many replicas a topic gets whose maker says nothing, or -1.
int32_t DefaultReplicas(const HandlerContext& shared, const ClusterMetadata& metadata);

/// A request's time, as the broker takes it.
int64_t TimeoutUs(int32_t timeout_ms);

}  // namespace jangada::server::kafka
