// Subscriptions by pattern. A pattern is RE2's, which takes linear time, and must match a topic's
// whole name. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "server/cluster/cluster_metadata.h"

namespace jangada::server::groups {

/// Why the pattern can't be used, for people; empty: it can.
std::string FaultOfPattern(const std::string& pattern);

/// The topics that match, ascending, without the cluster's own. None for a faulty pattern.
std::vector<std::string> TopicsMatching(const std::string& pattern,
                                        const ClusterMetadata& metadata);

}  // namespace jangada::server::groups
