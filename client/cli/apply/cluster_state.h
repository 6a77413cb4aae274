// What the cluster has now, in the terms of a manifest. Blocks; changes nothing.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/cli/context.h"
#include "client/cli/input/setting_units.h"
#include "jangada/v1/queue.pb.h"

namespace jangada::client::apply {

using TopicsByName = std::map<std::string, TopicView>;

/// All that the caller may describe, without the internal ones. Their settings are canonical.
Result<TopicsByName> PresentTopics(const Context& context);

/// kPermissionDenied if the caller may not see the topic's settings.
Status CheckSettingsAreVisible(const TopicView& topic);

/// False while a change of their number is half done, or after a node was removed.
bool HasReplicas(const TopicView& topic, int32_t replicas);

/// Those of the topics in which a partition is still on its way to another number of replicas.
Result<std::set<std::string>> TopicsWithUnfinishedReplicas(const Context& context,
                                                           const std::vector<std::string>& topics);

/// An empty description if there is no such queue.
Result<v1::DescribeQueueResponse> PresentQueue(const Context& context, const std::string& name);

/// Those that are set.
Settings SettingsOf(const v1::DescribeQueueResponse& queue);

}  // namespace jangada::client::apply
