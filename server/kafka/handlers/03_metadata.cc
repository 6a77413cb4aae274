// Metadata, key 3, v0 to v13. Topics by name; from v12 on also by id. No list (v0: an empty one)
// asks for all. A topic that is not there is created, if the client and the operator allow it, once
// the nodes for a majority of its replicas live; until it is served its client is told
// LEADER_NOT_AVAILABLE and asks again. A partition's leader epoch is the Raft term of its leader.
// Topics that the caller may not describe are left out of the full list; asked for by name, they
// get the same error whether or not they exist.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/latch.h"
#include "server/broker/partition_share.h"
#include "server/cluster/topic_config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/access/gate.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"

namespace jangada::server::kafka {
namespace {

using security::Resource;

constexpr int16_t kFirstMetadataWithIds = 10;  // in the response, and as a field of the request
constexpr int16_t kFirstLookupById = 12;       // ... that is looked at
constexpr int64_t kCreateUs = 5'000'000;       // then the client asks again

/// A node that is cut off closes a connection on which it names some leaders only at this age. A
/// client can use those partitions in between, and librdkafka's backoff starts again at its least.
constexpr int64_t kServedConnectionUs = 10'000'000;

struct MetadataWork {
  explicit MetadataWork(Call<MetadataRequest> its_call) : call(std::move(its_call)) {}
  Call<MetadataRequest> call;
  Gate gate{call};
  /// What became of the topics that are created on the way.
  std::map<std::string, Code> created;
};

MetadataResponse::Topic Missing(Code code, const MetadataRequest::Topic& asked) {
  return {.error_code = code, .name = asked.name, .id = asked.id};
}

MetadataResponse::Topic Describe(const ClusterView& view, const TopicInfo& topic,
                                 const MetadataWork& work) {
  MetadataResponse::Topic answer{
      .name = topic.name, .id = topic.id, .is_internal = topic.kind != TopicKind::kRecords};
  if (work.call.request.include_topic_authorized_operations) {
    answer.authorized_operations = work.gate.OperationsOn(Resource::Topic(topic.name));
  }
  answer.partitions.reserve(topic.partitions.size());
  for (const PartitionInfo& partition : topic.partitions) {
    PartitionLine line = view.Describe(topic, partition);
    answer.partitions.push_back({.error_code = line.error_code,
                                 .index = partition.partition,
                                 .leader_id = line.leader_id,
                                 .leader_epoch = line.leader_epoch,
                                 .replica_nodes = std::move(line.replicas),
                                 .isr_nodes = std::move(line.in_sync),
                                 .offline_replicas = std::move(line.offline)});
  }
  return answer;
}

MetadataResponse::Topic Find(MetadataWork& work, const ClusterView& view,
                             const MetadataRequest::Topic& asked) {
  const int16_t version = work.call.version();
  if (version >= kFirstMetadataWithIds && version < kFirstLookupById &&
      (!asked.name || !asked.id.IsZero())) {
    return Missing(Code::kInvalidRequest, {.id = asked.id, .name = asked.name.value_or("")});
  }
  // Java's clients send an empty name beside an id.
  if (!asked.name || (asked.name->empty() && !asked.id.IsZero())) {
    const TopicInfo* topic = view.FindTopic(asked.id);
    if (topic == nullptr) return Missing(Code::kUnknownTopicId, asked);
    if (!work.gate.AllowsTopic(topic->name)) return Missing(Code::kTopicAuthorizationFailed, asked);
    return Describe(view, *topic, work);
  }
  if (!work.gate.AllowsTopic(*asked.name)) return Missing(Code::kTopicAuthorizationFailed, asked);
  if (const TopicInfo* topic = view.FindTopic(*asked.name)) {
    return Describe(view, *topic, work);
  }
  if (!CheckTopicName(*asked.name).ok()) return Missing(Code::kInvalidTopic, asked);
  const auto created = work.created.find(*asked.name);
  if (created != work.created.end()) return Missing(created->second, asked);
  // A node that has not heard from the controller which topics there are has its client ask again.
  return Missing(work.call.broker().KnowsAllTopics() ? Code::kUnknownTopicOrPartition
                                                     : Code::kLeaderNotAvailable,
                 asked);
}

bool NamesLeader(const MetadataResponse::Topic& topic) {
  return std::ranges::any_of(topic.partitions, [](const auto& one) { return one.leader_id >= 0; });
}

void AnswerMetadata(MetadataWork& work) {
  const ClusterView view(work.call);
  const MetadataRequest& request = work.call.request;
  MetadataResponse response;
  for (NodeEndpoint& node : view.Nodes()) {
    response.brokers.push_back(
        {node.node_id, std::move(node.host), node.port, std::move(node.rack)});
  }
  response.cluster_id = view.metadata().cluster_id.ToString();
  response.controller_id = view.ControllerId();
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = work.gate.OperationsOn(Resource::Cluster());
  }
  const bool all = !request.topics || (work.call.version() == 0 && request.topics->empty());
  if (all) {
    for (const auto& [name, topic] : view.metadata().topics) {
      if (!work.gate.Shows(Resource::Topic(name))) continue;
      response.topics.push_back(Describe(view, *topic, work));
    }
  } else {
    for (const MetadataRequest::Topic& asked : *request.topics) {
      response.topics.push_back(Find(work, view, asked));
    }
  }
  const int64_t age_us = work.call.shared().NowUs() - work.call.connection().opened_us();
  if (age_us < kServedConnectionUs && std::ranges::any_of(response.topics, NamesLeader)) {
    work.call.KeepConnection();
  }
  work.call.Answer(response);
}

/// The topics to create first, each with what its client is told unless it is there in the end.
std::map<std::string, Code> ToCreate(const Call<MetadataRequest>& call) {
  std::map<std::string, Code> names;
  const MetadataRequest& request = call.request;
  const bool allowed = call.shared().auto_create_topics.load() && request.allow_auto_topic_creation;
  if (!allowed || !request.topics || call.broker().MayAwaitRestore()) return names;
  const ClusterView view(call);
  const Gate describing(call);
  Gate creating(call, kNeeds<CreateTopicsRequest>);
  for (const MetadataRequest::Topic& asked : *request.topics) {
    if (!asked.name || IsInternalTopic(*asked.name)) continue;
    if (view.FindTopic(*asked.name) == nullptr && CheckTopicName(*asked.name).ok()) {
      if (!describing.Shows(Resource::Topic(*asked.name))) continue;
      names[*asked.name] = creating.AllowsTopic(*asked.name) ? Code::kLeaderNotAvailable
                                                             : Code::kTopicAuthorizationFailed;
    }
  }
  return names;
}

/// Spares the controller the requests that it would certainly refuse.
bool HasNodesFor(const Broker& broker, int32_t replicas) {
  const auto live = static_cast<int32_t>(broker.LiveNodes().size());
  return live > replicas / 2 && std::max(live, CountStayingNodes(*broker.metadata())) >= replicas;
}

}  // namespace

void HandleMetadata(Call<MetadataRequest> call) {
  if (call.request.topics) {
    OnceEach(*call.request.topics,
             [](const MetadataRequest::Topic& asked) { return std::pair(asked.name, asked.id); });
  }
  auto work = std::make_shared<MetadataWork>(std::move(call));
  work->created = ToCreate(work->call);
  const auto answer = [work] { work->call.Continue([work] { AnswerMetadata(*work); }); };
  HandlerContext& shared = work->call.shared();
  const int32_t replicas = DefaultReplicas(shared, *shared.broker.metadata());
  if (work->created.empty() || !HasNodesFor(shared.broker, replicas)) {
    return shared.broker.AwaitHandovers(answer);
  }
  const bool is_default = shared.default_replicas <= 0;
  auto left = std::make_shared<Latch>(static_cast<int>(work->created.size()), answer);
  PartitionShare share(work->call.shared().options.security, *work->call.connection().caller(),
                       work->call.broker().metadata());
  for (auto& [name, code] : work->created) {
    if (code == Code::kLeaderNotAvailable && !share.Take(name, shared.default_partitions).ok()) {
      code = Code::kPolicyViolation;
    }
    if (code != Code::kLeaderNotAvailable) {
      left->Done();
      continue;
    }
    // Whatever it says: either the topic is there now, or its client asks again.
    auto on_created = [left, gate = work->gate, topic = name](const Result<Uuid>& id) {
      gate.Audit(Resource::Topic(topic), "created on demand", id.ok() ? Status() : id.error());
      left->Done();
    };
    shared.broker.CreateTopic({.name = name,
                               .partitions = shared.default_partitions.load(),
                               .replication_factor = is_default ? kDefaultReplicas : replicas,
                               .timeout_us = kCreateUs},
                              std::move(on_created));
  }
}

}  // namespace jangada::server::kafka
