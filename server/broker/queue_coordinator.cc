#include "server/broker/queue_coordinator.h"

#include <algorithm>
#include <utility>

#include "server/broker/local_groups.h"

namespace jangada::server {
namespace {

/// Those of the topics that exist, and that the queue does not read yet.
std::vector<std::string> UnboundTopics(const ClusterMetadata& metadata,
                                       const QueueHeartbeat& request) {
  const auto queue = FindQueue(metadata, request.queue);
  std::vector<std::string> unbound = request.topics.value_or(std::vector<std::string>());
  std::erase_if(unbound, [&](const std::string& name) {
    const auto topic = metadata.FindTopic(name);
    return topic == nullptr || (queue != nullptr && queue->topics.contains(KeyOf(*topic)));
  });
  return unbound;
}

QueueAssignment RefusalOfBinding(const Error& error) {
  switch (error.code) {
    case ErrorCode::kInvalidArgument: return {GroupError::kInvalidRequest, error.message};
    case ErrorCode::kFailedPrecondition: return {GroupError::kGroupFull, error.message};
    default: return {GroupError::kNotAvailable, error.message};
  }
}

}  // namespace

const QueueCoordinator::Tenure* QueueCoordinator::TenureFor(const std::string& queue) {
  const ClusterMetadataPtr metadata = broker().metadata();
  const std::optional<GroupId> shard = OffsetsShardOf(*metadata, queue);
  if (!shard) return nullptr;
  const auto leader = router_.context().leaders.Find(*shard);
  if (!leader || leader->leader != broker().self()) return nullptr;
  Tenure& tenure = tenures_[*shard];
  if (tenure.term == leader->term) return &tenure;
  tenure = {leader->term, router_.home().NowUs()};
  if (metadata->queues == nullptr) return &tenure;
  for (const auto& [name, info] : metadata->queues->by_name) {
    if (info->exists && OffsetsShardOf(*metadata, name) == shard) tenure.inherited.insert(name);
  }
  return &tenure;
}

/// The roster is not replicated. A new coordinator learns of each worker by its next heartbeat.
bool QueueCoordinator::KnowsAllWorkers(const Tenure& tenure, const QueueInfo& queue) const {
  constexpr int64_t kLateHeartbeatMs = 3'000;
  const int64_t wait_ms = std::min(queue.config.heartbeat_interval_ms + kLateHeartbeatMs,
                                   queue.config.session_timeout_ms);
  return !tenure.inherited.contains(queue.name) ||
         router_.home().NowUs() - tenure.noticed_us >= wait_ms * 1000;
}

void QueueCoordinator::Heartbeat(QueueHeartbeat request, Callback<QueueAssignment> done) {
  if (TenureFor(request.queue) == nullptr) return done({GroupError::kNotCoordinator});
  roster_.Expire(router_.home().NowUs());
  if (request.epoch == QueueHeartbeat::kLeaves) {
    roster_.Remove(request.queue, request.member);
    return done({.epoch = QueueHeartbeat::kLeaves});
  }
  const std::vector<std::string>* known = roster_.TopicsOf(request.queue, request.member);
  if (!request.topics && known == nullptr) return done({GroupError::kUnknownMember});
  if (!request.topics) request.topics = *known;
  // The topic is younger than the subscription, so none of its records is from before that.
  if (known != nullptr && *known == *request.topics) request.start_ms = kEarliestOffset;
  Call call{std::move(request), std::move(done)};
  const ClusterMetadataPtr metadata = broker().metadata();
  if (!IsQueue(*metadata, call.request.queue)) return CheckNameIsFree(std::move(call));
  if (!UnboundTopics(*metadata, call.request).empty()) return Bind(std::move(call));
  Admit(std::move(call));
}

void QueueCoordinator::CheckNameIsFree(Call call) {
  const std::string name = call.request.queue;
  broker().groups().Describe(name, [this, call = std::move(call)](GroupDescription group) mutable {
    if (group.error != GroupError::kNone && group.error != GroupError::kGroupNotFound) {
      return call.done({group.error});
    }
    if (group.state != GroupState::kDead) {
      return call.done({GroupError::kGroupNotFound,
                        "a consumer group has the name '" + call.request.queue +
                            "'; choose another for the queue, or delete that group"});
    }
    Bind(std::move(call));
  });
}

/// On any thread.
void QueueCoordinator::Bind(Call call) {
  const QueueHeartbeat& request = call.request;
  QueueChange change{.name = request.queue,
                     .owner = request.owner,
                     .topics = UnboundTopics(*broker().metadata(), request),
                     .date_ms = broker().DateMs(),
                     .start_ms = request.start_ms};
  if (request.by_grpc) {
    change.configs = {{kQueueStartKey, "earliest"},
                      {kQueueIsolationKey, "read_committed"},
                      {"share.retry.backoff.ms", "10000"},  // five attempts span 150 s
                      // The default, except on a leader of 0.6.0.
                      {"share.deliver.at.enable", "true"}};
  }
  auto on_bound = [this, topics = change.topics,
                   call = std::move(call)](const Status& bound) mutable {
    if (!bound.ok()) return call.done(RefusalOfBinding(bound.error()));
    AwaitOpen(std::move(call), topics);
  };
  router_.context().submit(request::AlterQueue{{}, std::move(change)}, std::move(on_bound));
}

/// What is written once the worker knows its partitions must lie behind the queue's start. A
/// partition that cannot be asked takes no records meanwhile. On any thread.
void QueueCoordinator::AwaitOpen(Call call, const std::vector<std::string>& topics) {
  std::vector<QueueOrder> orders;
  for (const std::string& name : topics) {
    const auto topic = broker().metadata()->FindTopic(name);
    for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i) {
      orders.push_back({.queue = call.request.queue, .where = {name, static_cast<int32_t>(i)}});
    }
  }
  router_.OrderAll(std::move(orders), [this, call = std::move(call)](const auto&) mutable {
    router_.home().Post([this, call = std::move(call)]() mutable { Admit(std::move(call)); });
  });
}

void QueueCoordinator::Admit(Call call) {
  if (call.request.member.empty()) return call.done({});
  const ClusterMetadataPtr metadata = broker().metadata();
  const auto queue = FindQueue(*metadata, call.request.queue);
  if (queue == nullptr || !queue->exists) return call.done({GroupError::kLoading});
  call.done(roster_.Admit(call.request, *queue, *metadata, router_.home().NowUs()));
}

void QueueCoordinator::AddMembers(const std::string& queue, QueueSurvey& survey) {
  const ClusterMetadataPtr metadata = broker().metadata();
  if (metadata->queues == nullptr) return;
  roster_.Expire(router_.home().NowUs());
  for (const auto& [name, info] : metadata->queues->by_name) {
    if ((!queue.empty() && name != queue) || !info->exists) continue;
    const Tenure* tenure = TenureFor(name);
    if (tenure == nullptr) continue;
    const size_t members = roster_.CountMembers(name);
    if (!queue.empty() && members == 0 && !KnowsAllWorkers(*tenure, *info)) continue;
    survey.member_counts[name] = static_cast<int32_t>(members);
    if (!queue.empty()) survey.members = roster_.Members(*info, *metadata);
  }
}

}  // namespace jangada::server
