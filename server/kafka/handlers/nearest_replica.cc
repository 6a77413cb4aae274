#include "server/kafka/handlers/nearest_replica.h"

#include <algorithm>
#include <map>

#include "base/crc32c.h"
#include "server/kafka/access/connection.h"

namespace jangada::server::kafka {
namespace {

bool Has(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

uint64_t ReaderOf(const Call<FetchRequest>& call) {
  constexpr int kCrcBits = 32;
  // Consumers behind one address often have their library's client id. A client keeps its
  // connection to the leader while it reads elsewhere, so that tells them apart.
  const uint32_t name = ExtendCrc32c(Crc32c(call.client_id()), call.request.rack_id);
  const Connection& connection = call.connection();
  return (uint64_t{Crc32c(connection.address())} << kCrcBits | name) + connection.number();
}

}  // namespace

NearestReplica::NearestReplica(const Call<FetchRequest>& call, const ClusterView& view)
    : shared_(call.shared()),
      metadata_(call.broker().metadata()),
      rack_(call.request.rack_id),
      reader_(ReaderOf(call)),
      is_near_(IsInRack(call.broker().self())) {
  if (is_near_) return;
  for (const auto& [id, node] : metadata_->nodes) {
    if (node.rack == rack_ && view.EndpointOf(id)) near_.push_back(id);
  }
  if (near_.empty()) return;
  const std::map<NodeId, NodeView> nodes = shared_.broker.Nodes();
  std::erase_if(near_, [&nodes](NodeId id) {
    const auto node = nodes.find(id);
    return node == nodes.end() || node->second.condition.draining;
  });
}

const PartitionInfo* NearestReplica::Find(const TopicPartition& where) const {
  const auto topic = metadata_->FindTopic(where.topic);
  const auto number = static_cast<size_t>(where.partition);
  return topic != nullptr && number < topic->partitions.size() ? &topic->partitions[number]
                                                               : nullptr;
}

bool NearestReplica::IsInRack(NodeId node) const {
  const NodeInfo* info = metadata_->FindNode(node);
  return info != nullptr && info->rack == rack_;
}

NearestReplica::Route NearestReplica::RouteOf(const TopicPartition& where,
                                              const FetchRequest::Partition& asked) const {
  if (!is_near_ && near_.empty()) return {};
  const NodeId self = shared_.broker.self();
  const std::optional<KnownLeader> leader = shared_.broker.KnownLeaderOf(where);
  const PartitionInfo* partition = Find(where);
  if (!leader || partition == nullptr) return {};
  if (is_near_) {
    if (leader->node == self) return {};
    // The reader calls at a new leader, which so learns that this follower has readers.
    if (asked.current_leader_epoch >= 0 && asked.current_leader_epoch < leader->epoch) {
      return {.refusal = Code::kFencedLeaderEpoch};
    }
    // A follower that gets heartbeats and no records learns only from its leader that it lags.
    return {.follower_may_serve = !Has(leader->lagging, self)};
  }
  if (leader->node != self ||
      shared_.referrals.Stays({reader_, partition->group}, asked.fetch_offset, shared_.NowUs())) {
    return {};
  }
  Route route;
  for (const NodeId node : partition->replicas) {
    if (Has(near_, node)) route.nearer.push_back(node);
  }
  return route;
}

void NearestReplica::OnSentToFollower(const TopicPartition& where, int64_t offset) const {
  shared_.meter.SentToFollower();
  if (const PartitionInfo* partition = Find(where)) {
    shared_.referrals.OnSent({reader_, partition->group}, offset, shared_.NowUs());
  }
}

int32_t NearestReplica::SendOn(const TopicPartition& where) const {
  if (is_near_) shared_.meter.SentOn();
  std::optional<NodeId> next = shared_.broker.LeaderOf(where);
  // A node that is cut off knows no leader, but the others do. They do not guess in their turn.
  if (!next && is_near_) next = OutsideOfRack(where);
  return next && *next != shared_.broker.self() ? next->value() : -1;
}

/// A replica in another rack; one that is heard from, if there is any.
std::optional<NodeId> NearestReplica::OutsideOfRack(const TopicPartition& where) const {
  const PartitionInfo* partition = Find(where);
  if (partition == nullptr) return std::nullopt;
  std::vector<NodeId> outside = partition->replicas;
  std::erase_if(outside, [this](NodeId node) { return IsInRack(node); });
  if (outside.empty()) return std::nullopt;
  const std::vector<NodeId> live = shared_.broker.LiveNodes();
  const auto heard = std::ranges::find_first_of(outside, live);
  return heard != outside.end() ? *heard : outside.front();
}

}  // namespace jangada::server::kafka
