// What -o json prints for `cluster balance`, `topic sizes`, `topic trash`, `topic alter` of several
// topics and `node drain`; see json.h. Pure.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/admin/trash.h"
#include "client/cli/balance/balance_plan.h"

namespace jangada::client::json {

std::string Balance(const BalancePlan& plan, bool applied);
std::string TopicSizes(const std::vector<std::pair<std::string, int64_t>>& sizes);
std::string AlteredReplicas(const std::vector<std::string>& topics, int32_t replicas);
std::string Trash(const TrashView& trash);
std::string Drained(int32_t node, bool drained, const std::vector<std::string>& obstacles);

}  // namespace jangada::client::json
