// Subscriptions by pattern: which topics a pattern matches, of those that its member may see. The
// cost grows with the patterns and the topics, so the workers do it. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "server/cluster/cluster_metadata.h"
#include "server/groups/consumer_requests.h"

namespace jangada::server::groups {

struct PatternQuery {
  std::string pattern;
  TopicViewer viewer;
};

/// One match for each query. The cluster's own topics never match, and equal lists are shared.
std::vector<PatternMatch> MatchPatterns(const std::vector<PatternQuery>& queries,
                                        const ClusterMetadata& metadata);

}  // namespace jangada::server::groups
