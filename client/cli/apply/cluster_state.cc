#include "client/cli/apply/cluster_state.h"

#include <algorithm>
#include <utility>

#include "client/admin/queues.h"
#include "client/cli/apply/manifest.h"
#include "client/cli/input/internal_topics.h"
#include "client/cli/output/partition_report.h"
#include "server/cluster/topic_config.h"

namespace jangada::client::apply {

Result<TopicsByName> PresentTopics(const Context& context) {
  // Unlike the description, the list moves on from a node that is cut off from the controller.
  TRY(context.client.ListTopics(context.timeout_ms));
  TRY_ASSIGN(TopicsView view, context.client.DescribeTopics({}, context.timeout_ms));
  if (view.controller == 0) {
    return Error{ErrorCode::kUnavailable,
                 "the cluster's controller has no leader now, so its topics may be out of date; "
                 "try again"};
  }
  TopicsByName topics;
  for (TopicView& topic : view.topics) {
    if (IsInternalTopic(topic.name)) continue;
    topic.configs = server::ValidOverrides(std::move(topic.configs));
    for (auto& [key, value] : topic.configs) value = CanonicalValue(key, value);
    topics.emplace(topic.name, topic);
  }
  return topics;
}

Status CheckSettingsAreVisible(const TopicView& topic) {
  if (!topic.configs_hidden) return {};
  return Error{ErrorCode::kPermissionDenied,
               "the settings of the topic " + topic.name +
                   " are hidden; you need the right describe-configs"};
}

bool HasReplicas(const TopicView& topic, int32_t replicas) {
  return topic.replication_factor == replicas &&
         std::ranges::all_of(topic.partitions, [replicas](const TopicView::Partition& one) {
           return std::ssize(one.replicas) == replicas;
         });
}

Result<std::set<std::string>> TopicsWithUnfinishedReplicas(const Context& context,
                                                           const std::vector<std::string>& topics) {
  std::set<std::string> unfinished;
  if (topics.empty()) return unfinished;
  TRY_ASSIGN(const auto states, context.client.DescribePartitions(topics, context.timeout_ms));
  for (const PartitionStateView& state : states) {
    if (state.reassigning && VotersOf(state).size() != state.desired_replicas.size()) {
      unfinished.insert(state.where.topic);
    }
  }
  return unfinished;
}

Result<v1::DescribeQueueResponse> PresentQueue(const Context& context, const std::string& name) {
  auto queue = QueueCalls{context.client, context.timeout_ms}.Describe(name);
  if (!queue.ok() && queue.error().code == ErrorCode::kNotFound) return v1::DescribeQueueResponse();
  return queue;
}

Settings SettingsOf(const v1::DescribeQueueResponse& queue) {
  Settings settings;
  for (const auto& setting : queue.settings()) {
    if (!setting.is_default()) settings[setting.name()] = setting.value();
  }
  return settings;
}

}  // namespace jangada::client::apply
