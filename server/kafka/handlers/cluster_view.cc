#include "server/kafka/handlers/cluster_view.h"

#include <algorithm>

#include "server/kafka/access/connection.h"

namespace jangada::server::kafka {
namespace {

constexpr int64_t kControllerTurnUs = 1'000'000;

/// nullptr: the node has not registered the connection's listener.
const Endpoint* AddressOf(const NodeInfo* node, const Connection& connection, NodeId self) {
  if (node == nullptr) return nullptr;
  const ListenerPolicy& listener = connection.listener();
  if (listener.name.empty()) return node->kafka.port == 0 ? nullptr : &node->kafka;
  // Also before it is registered: clients take a list without nodes for a broken answer.
  if (node->id == self) return &listener.advertised;
  const auto found = node->kafka_listeners.find(listener.name);
  return found == node->kafka_listeners.end() ? nullptr : &found->second;
}

std::optional<NodeEndpoint> RegisteredEndpoint(const NodeInfo* node, const Connection& connection,
                                               NodeId self) {
  const Endpoint* at = AddressOf(node, connection, self);
  if (at == nullptr) return std::nullopt;
  NodeEndpoint endpoint{
      .node_id = node->id.value(), .host = at->host, .port = at->port, .rack = {}};
  if (!node->rack.empty()) endpoint.rack = node->rack;
  return endpoint;
}

}  // namespace

ClusterView::ClusterView(HandlerContext& shared, const Connection& connection)
    : broker_(shared.broker),
      connection_(connection),
      topic_ids_(shared.topic_ids),
      metadata_(shared.broker.metadata()),
      now_us_(shared.NowUs()),
      is_cut_off_(!shared.broker.CheckNotCutOff().ok()),
      only_live_(!is_cut_off_ && shared.broker.LiveController().has_value()) {
  for (const NodeId node : broker_.LiveNodes()) live_.insert(node);
  live_.insert(broker_.self());
}

const TopicInfo* ClusterView::FindTopic(const std::string& name) const {
  const auto found = metadata_->topics.find(name);
  return found == metadata_->topics.end() ? nullptr : found->second.get();
}

const TopicInfo* ClusterView::FindTopic(const Uuid& id) const {
  if (by_id_ == nullptr) by_id_ = topic_ids_.IndexOf(metadata_);
  const auto found = by_id_->topics.find(id);
  return found == by_id_->topics.end() ? nullptr : found->second;
}

bool ClusterView::IsReachable(NodeId id) const {
  return AddressOf(metadata_->FindNode(id), connection_, broker_.self()) != nullptr &&
         live_.contains(id);
}

std::vector<NodeEndpoint> ClusterView::Nodes() const {
  std::vector<NodeEndpoint> nodes;
  for (const auto& [id, node] : metadata_->nodes) {
    if (only_live_ && !live_.contains(id)) continue;
    auto endpoint = RegisteredEndpoint(&node, connection_, broker_.self());
    if (endpoint) nodes.push_back(*std::move(endpoint));
  }
  return nodes;
}

std::vector<NodeEndpoint> ClusterView::AbsentNodes() const {
  std::vector<NodeEndpoint> nodes;
  for (const auto& [id, node] : metadata_->nodes) {
    if (!only_live_ || live_.contains(id)) continue;
    auto endpoint = RegisteredEndpoint(&node, connection_, broker_.self());
    if (endpoint) nodes.push_back(*std::move(endpoint));
  }
  return nodes;
}

std::optional<NodeEndpoint> ClusterView::EndpointOf(NodeId node) const {
  if (!live_.contains(node)) return std::nullopt;
  return RegisteredEndpoint(metadata_->FindNode(node), connection_, broker_.self());
}

int32_t ClusterView::ControllerId() const {
  const std::optional<NodeId> leader = broker_.ControllerLeader();
  if (leader && IsReachable(*leader)) return leader->value();
  const std::vector<NodeEndpoint> nodes = Nodes();
  // This one can be reached for sure. Where it may be cut off, the nodes that it does not hear take
  // turns, since some of them may be down.
  const bool may_be_cut_off = is_cut_off_ || live_.size() == 1;
  std::vector<int32_t> better;
  for (const NodeEndpoint& node : nodes) {
    const NodeId id(node.node_id);
    if (may_be_cut_off ? !live_.contains(id) : id == broker_.self()) better.push_back(id.value());
  }
  if (better.empty()) return nodes.empty() ? -1 : nodes.front().node_id;
  return better[static_cast<size_t>(now_us_ / kControllerTurnUs) % better.size()];
}

PartitionLine ClusterView::Describe(const TopicInfo& topic, const PartitionInfo& partition) const {
  PartitionLine line;
  const auto leader = broker_.RecentLeaderOf({topic.name, partition.partition});
  const bool led = leader && IsReachable(leader->node);
  const auto lags = [&leader](NodeId node) {
    return std::find(leader->lagging.begin(), leader->lagging.end(), node) != leader->lagging.end();
  };
  for (const NodeId replica : partition.replicas) {
    line.replicas.push_back(replica.value());
    if (!live_.contains(replica)) {
      line.offline.push_back(replica.value());
    } else if (led && !lags(replica)) {
      line.in_sync.push_back(replica.value());
    }
  }
  if (led) {
    line.leader_id = leader->node.value();
    line.leader_epoch = leader->epoch;
  } else {
    line.error_code = Code::kLeaderNotAvailable;
  }
  return line;
}

std::optional<LeaderHint> HintFor(const Broker& broker, const Connection& connection,
                                  const TopicPartition& where) {
  const std::optional<KnownLeader> leader = broker.KnownLeaderOf(where);
  if (!leader || leader->node == broker.self()) return std::nullopt;
  const ClusterMetadataPtr metadata = broker.metadata();
  auto endpoint = RegisteredEndpoint(metadata->FindNode(leader->node), connection, broker.self());
  if (!endpoint) return std::nullopt;
  return LeaderHint{{leader->node.value(), leader->epoch}, *std::move(endpoint)};
}

void AddEndpoint(const NodeEndpoint& endpoint, std::vector<NodeEndpoint>* endpoints) {
  const bool known =
      std::any_of(endpoints->begin(), endpoints->end(),
                  [&](const NodeEndpoint& other) { return other.node_id == endpoint.node_id; });
  if (!known) endpoints->push_back(endpoint);
}

Code CheckLeaderEpoch(const Broker& broker, const TopicPartition& where, int32_t epoch) {
  if (epoch < 0) return Code::kNone;
  const std::optional<KnownLeader> leader = broker.KnownLeaderOf(where);
  // Who does not lead says so, whatever the client knows.
  if (!leader || leader->node != broker.self()) return Code::kNone;
  if (epoch < leader->epoch) return Code::kFencedLeaderEpoch;
  return epoch > leader->epoch ? Code::kUnknownLeaderEpoch : Code::kNone;
}

bool IsInternalPartition(const ClusterMetadata& metadata, const TopicPartition& where) {
  if (!IsInternalTopic(where.topic)) return false;
  const auto topic = metadata.FindTopic(where.topic);
  return topic != nullptr && topic->kind != TopicKind::kRecords && where.partition >= 0 &&
         static_cast<size_t>(where.partition) < topic->partitions.size();
}

int32_t DefaultReplicas(const HandlerContext& shared, const ClusterMetadata& metadata) {
  if (const int32_t configured = shared.default_replicas; configured > 0) return configured;
  return DefaultReplicasOf(metadata);
}

int64_t TimeoutUs(int32_t timeout_ms) {
  return std::clamp<int64_t>(int64_t{timeout_ms} * 1000, 1'000, kMaxCallUs);
}

}  // namespace jangada::server::kafka
