// NearestReplica: where the reader of one Fetch should read, if it names its rack (KIP-392). A
// leader in another rack sends it to a follower in its own. A follower serves the readers of its
// rack, and sends all others on. This class goes by the node's soft state; the partition has the
// last word (server/partition/fetcher.h). Constant once it is made; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/protocol/messages/01_fetch.h"

namespace jangada::server::kafka {

class NearestReplica {
 public:
  /// What one partition is asked: see server::FetchRequest.
  struct Route {
    Code refusal = Code::kNone;
    bool follower_may_serve = false;
    std::vector<NodeId> nearer = {};
  };

  /// REQUIRES: the request names a rack.
  NearestReplica(const Call<FetchRequest>& call, const ClusterView& view);

  Route RouteOf(const TopicPartition& where, const FetchRequest::Partition& asked) const;
  /// The partition has named one of Route::nearer.
  void OnSentToFollower(const TopicPartition& where, int64_t offset) const;
  /// This node does not serve the partition: the node to ask next, or -1. Java's client and sarama
  /// go back to the leader after any error, but franz-go stays until it is named another node.
  int32_t SendOn(const TopicPartition& where) const;

 private:
  /// nullptr: there is none.
  const PartitionInfo* Find(const TopicPartition& where) const;
  bool IsInRack(NodeId node) const;
  std::optional<NodeId> OutsideOfRack(const TopicPartition& where) const;

  HandlerContext& shared_;
  const ClusterMetadataPtr metadata_;
  const std::string rack_;
  const uint64_t reader_;
  const bool is_near_;        // this node is in the reader's rack
  std::vector<NodeId> near_;  // else those that are, and can take readers
};

}  // namespace jangada::server::kafka
